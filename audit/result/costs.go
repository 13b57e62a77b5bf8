package result

// Costs attributes the configuration of the selected proxies to the resources and namespaces that cause it.
type Costs struct {
	MeanServices int `json:"meanServices"` // number of services that the average proxy receives
	Sidecars     int `json:"sidecars"`     // number of sidecar proxies
	Scoped       int `json:"scoped"`       // number of sidecar proxies to which a Sidecar resource applies
	// Every resource that causes configuration, largest first. The sizes in "resources" and "other" add up to mesh.totals.bytes.
	Resources []ResourceCost `json:"resources"`
	// The first entries of "resources", after similar resources of one kind are merged. Entries that span namespaces come last.
	Largest []ResourceCost `json:"largest"`
	// Bytes that no single resource causes, by the names in "remainder". "pods" is the list of all pods in ambient mode (WDS).
	Other         map[string]int64 `json:"other"`
	Namespaces    []NamespaceCost  `json:"namespaces"`              // largest first, by the sum of received and caused bytes
	UnusedSubsets []UnusedSubsets  `json:"unusedSubsets,omitempty"` // largest first
	LargeMessages []LargeMessage   `json:"largeMessages,omitempty"`
}

// OtherPods is the key in Costs.Other for the pods that ztunnel and other subscribers to WDS receive.
const OtherPods = "pods"

// ResourceCost is the configuration that a resource causes.
type ResourceCost struct {
	Object  Ref    `json:"object"`           // if several resources are merged, the largest one
	Merged  int    `json:"merged,omitempty"` // number of merged resources
	Total   int64  `json:"total"`            // size summed over all proxies
	Proxies int    `json:"proxies"`          // number of proxies that receive the configuration
	Why     string `json:"why"`
	// The number of namespaces, if the merged resources are in several.
	Namespaces int `json:"namespaces,omitempty"`
	// ShortWhy is Why without the number of proxies. It is empty if Why needs that number.
	ShortWhy string `json:"-"`
	// The number of resources in this entry whose services are all unused.
	Unused int `json:"unused,omitempty"`
	// The number of resources in this entry that are assumed, such as the Service of a gateway that the input lacks.
	Assumed int `json:"assumed,omitempty"`
	// LargestRow is the position in Costs.Largest of the entry that includes this resource, from 1. It is 0 if there is none.
	LargestRow int `json:"-"`
}

// NamespaceCost is a namespace's share of the configuration.
type NamespaceCost struct {
	Name        string `json:"name"`
	Proxies     int    `json:"proxies"`
	Unscoped    int    `json:"unscoped"`              // number of sidecar proxies to which no Sidecar resource applies
	Received    int64  `json:"received"`              // bytes that the namespace's proxies receive
	Caused      int64  `json:"caused"`                // bytes that its resources and pods cause in all selected proxies
	MemoryBytes int64  `json:"memoryBytes,omitempty"` // start-up memory of its proxies
	// True if the namespace has Services, but no proxy, pod in ambient mode or istiod.
	OutsideMesh bool `json:"outsideMesh,omitempty"`
}

// UnusedSubsets lists the subsets of a DestinationRule that no route refers to.
type UnusedSubsets struct {
	Object Ref      `json:"object"`
	Names  []string `json:"names"`
	Total  int64    `json:"total"` // size of their clusters and endpoints, summed over all proxies
}

// LargeMessage is an xDS message that reaches at least 80% of a gRPC size limit.
type LargeMessage struct {
	Type string `json:"type"` // xDS type, such as "eds"
	// True for the request that a proxy sends when it reconnects, and false for istiod's response.
	Request bool   `json:"request"`
	Kind    string `json:"kind"`    // kind of proxy, as in "proxies"
	Proxies int    `json:"proxies"` // number of affected proxies
	Example string `json:"example"` // the proxy with the largest message, as "namespace/name"
	Bytes   int64  `json:"bytes"`   // estimated size of that message
	Limit   int64  `json:"limit"`   // the default limit, in bytes
}

// Contribution is the part of an xDS resource that a route, policy, DestinationRule or EnvoyFilter adds.
type Contribution struct {
	Object Ref
	Host   string // the service whose virtual host or filter chain contains the part; can be empty
	Bytes  int64
	Count  int // of routes for a route, and of copies for a policy or EnvoyFilter
}

// HostCost is the configuration that the selected proxies receive for one host.
type HostCost struct {
	Total int64 `json:"total"` // size summed over all proxies
	// Bytes that istiod pushes to these proxies when one endpoint changes.
	PushBytes int64 `json:"pushBytes"`
	// True for a headless Service, for which such a push contains more than the host's own configuration.
	Headless   bool            `json:"headless,omitempty"`
	DNSProxies int             `json:"dnsProxies,omitempty"` // number of proxies that poll DNS for the host
	Receivers  []HostReceivers `json:"receivers"`            // largest first
}

// HostReceivers are the proxies of one namespace that receive a host for the same reason.
type HostReceivers struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`             // sidecar, router (a gateway), waypoint or ztunnel
	Sidecar   Ref    `json:"sidecar,omitzero"` // the Sidecar that applies, if any
	Proxies   int    `json:"proxies"`
	Total     int64  `json:"total"` // size summed over these proxies
	Reason    string `json:"reason"`
}

// RunningProxies returns the number of listed proxies that are not idle.
func (a *Audit) RunningProxies() (n int) {
	for i := range a.Proxies {
		if !a.Proxies[i].Idle {
			n++
		}
	}
	return n
}

// MeanServices returns the number of services that the average proxy receives.
func (a *Audit) MeanServices() int {
	services, sum := make(map[string]int, len(a.Scopes)), 0
	for i := range a.Scopes {
		services[a.Scopes[i].ID] = a.Scopes[i].Services
	}
	for i := range a.Groups {
		sum += a.Groups[i].Proxies * services[a.Groups[i].Scope]
	}
	proxies := max(a.RunningProxies(), 1)
	return (sum + proxies/2) / proxies
}
