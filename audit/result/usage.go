package result

// ServiceUsage compares the services that proxies receive with those that they are known to use.
type ServiceUsage struct {
	Proxies   int `json:"proxies"`   // number of sidecars and gateways that the traffic data covers
	Uncovered int `json:"uncovered"` // number of other sidecars and gateways, which the sums omit
	Received  int `json:"received"`  // number of services, summed over the covered proxies
	Used      int `json:"used"`      // number of those that are observed, or that the configuration names
}
