package complete

// The address ranges that the gaps name for synthesized cluster IPs and pod IPs.
const (
	ServiceNetwork = serviceNetwork
	PodNetwork     = podNetwork
)
