package mesh

// OnNetworkOf reports whether the backend is on the proxy's network. An unknown network matches every network.
func (b *Backend) OnNetworkOf(p *Proxy) bool { return sameOrEmpty(b.Network, p.Network) }

// InClusterOf reports whether the backend is in the proxy's cluster. An unknown cluster matches every cluster.
func (b *Backend) InClusterOf(p *Proxy) bool { return sameOrEmpty(b.Cluster, p.Cluster) }

// InHeadlessRecords reports whether a sidecar's DNS proxy returns the backend for the name of a headless Service. It omits other
// networks and, without ENABLE_MULTICLUSTER_HEADLESS, other clusters (Istio pkg/dns/server/name_table.go).
func (v *View) InHeadlessRecords(p *Proxy, b *Backend) bool {
	return b.OnNetworkOf(p) && (b.InClusterOf(p) || v.Flags.MulticlusterHeadless)
}

func sameOrEmpty(a, b string) bool { return a == "" || b == "" || a == b }
