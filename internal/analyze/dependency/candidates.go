package dependency

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Candidate is a host that a Sidecar omits, that might have a logged address, and whose import could repair the traffic.
type Candidate struct {
	Host string
	// InCluster is true for a Service, whose address the cluster would show. For other hosts, only DNS has the address.
	InCluster bool
}

// Candidates returns the omitted hosts that might have the address of a log line, sorted. It is empty if the input shows which host
// has it. An address that responds is taken to be outside the mesh, unless it might be that of a Service.
func (c *SidecarCheck) Candidates(proxy *mesh.Proxy, s *scope.Scope, line *Observation) (list []Candidate) {
	address, err := netip.ParseAddr(line.Host)
	if err != nil {
		return nil
	}
	all := c.Unscoped(proxy)
	isOwner := func(r Record) bool { // the address range of a ServiceEntry can include other servers
		svc := all.Service(r.Host)
		return r.Service().Name != "" || svc != nil && svc.Port(line.Port) != nil
	}
	if slices.ContainsFunc(line.Records, isOwner) {
		return nil
	}
	mightBeService := naming.MightBeInCluster(address) && !c.index.mesh.Snapshot.Running()
	for _, svc := range all.Services {
		port := svc.Port(line.Port)
		if port == nil {
			continue
		}
		r := Record{Host: svc.Host, Port: line.Port, Kind: Observed, Passthrough: true}
		inCluster := svc.Kubernetes && svc.ExternalName == ""
		switch {
		case inCluster && mightBeService && c.Omits(s, proxy, r):
			list = append(list, Candidate{Host: svc.Host, InCluster: true})
		case !inCluster && !line.Answered && isFoundByName(proxy, svc.Service, port.Protocol) && c.Omits(s, proxy, r):
			// If the proxy would only forward passthrough traffic, an import cannot repair it.
			if line.LoggedBlackHole || dataplane.IsAllocated(address) || c.needsProxy(proxy, r, line.Host) {
				list = append(list, Candidate{Host: svc.Host})
			}
		}
	}
	slices.SortFunc(list, func(a, b Candidate) int { return strings.Compare(a.Host, b.Host) })
	return slices.Compact(list)
}

// isFoundByName reports whether a client can use an external service without connecting to one of its declared addresses.
// The DNS proxy returns those addresses only for imported hosts, and HTTP requests are routed by their Host header.
func isFoundByName(proxy *mesh.Proxy, svc *mesh.Service, protocol mesh.Protocol) bool {
	return svc.Entry == nil || len(svc.Entry.Spec.GetAddresses()) == 0 || proxy.Metadata.DNSCapture || protocol.IsHTTP()
}
