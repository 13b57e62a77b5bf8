package dependency

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// Candidate is a host that a Sidecar omits, and that might have a logged address.
type Candidate struct {
	Host string
	// InCluster is true for a Service, whose address the cluster would show. For other hosts, only DNS has the address.
	InCluster bool
	// NeedsProxy is true if an import would add TLS or a route, or would change the destination.
	NeedsProxy bool
}

// Candidates returns the omitted hosts that might have an address which resolves to no host of the input.
func (c *SidecarCheck) Candidates(proxy *mesh.Proxy, s *scope.Scope, address netip.Addr, port int) (list []Candidate) {
	mightBeService := naming.MightBeInCluster(address) && !c.index.mesh.Snapshot.Running()
	for _, svc := range c.Unscoped(proxy).Services {
		declared := svc.Port(port)
		if declared == nil {
			continue
		}
		inCluster := svc.Kubernetes && svc.ExternalName == ""
		if inCluster && !mightBeService || !inCluster && !isFoundByName(proxy, svc.Service, declared.Protocol) {
			continue
		}
		r := Record{Host: svc.Host, Port: port, Kind: Observed, Passthrough: true}
		isListed := slices.ContainsFunc(list, func(other Candidate) bool { return other.Host == svc.Host })
		if !isListed && c.Omits(s, proxy, r) {
			list = append(list, Candidate{svc.Host, inCluster, c.needsProxy(proxy, r)})
		}
	}
	return list
}

// isFoundByName reports whether a client can use an external service without connecting to one of its declared addresses.
// The DNS proxy returns those addresses only for imported hosts, and HTTP requests are routed by their Host header.
func isFoundByName(proxy *mesh.Proxy, svc *mesh.Service, protocol mesh.Protocol) bool {
	return svc.Entry == nil || len(svc.Entry.Spec.GetAddresses()) == 0 || proxy.Metadata.DNSCapture || protocol.IsHTTP()
}
