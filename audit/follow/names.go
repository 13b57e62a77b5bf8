package follow

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// Outside is the address of every host outside the cluster.
var Outside = dataplane.ExternalAddress

// OwnPorts serve the proxy's own health checks and metrics, and are never captured.
var OwnPorts = map[uint16]bool{15020: true, 15021: true, 15090: true}

// Address returns the first valid address or CIDR base in a list, or Outside.
func Address(list []string) netip.Addr { return dataplane.FirstAddress(list) }

// Named returns the registered services that a lowercase name refers to for a client.
func Named(caller *mesh.Proxy, name string) []*mesh.Service {
	return dataplane.RegisteredServices(caller, name)
}

// Meant returns the service whose address clients get when several have the same host, or nil.
func Meant(services []*mesh.Service, port int) *mesh.Service {
	return dataplane.PreferredService(services, port)
}

// RoutesConnections reports whether a VirtualService has TCP or TLS routes for a host.
func RoutesConnections(v *mesh.View, host string) bool { return dataplane.HasTCPRoutes(v, host) }

// Redirection returns a pod's capture settings in a comparable form. They are empty by default.
func Redirection(p *mesh.Proxy) (outbound, inbound string) { return dataplane.CaptureSettings(p) }

// Apart returns an external destination for each port and range in a pod's capture settings.
func Apart(p *mesh.Proxy) []netip.AddrPort { return dataplane.CaptureSamples(p) }

// PassesBy reports whether an application's connection to an address avoids its sidecar.
func PassesBy(p *mesh.Proxy, to netip.AddrPort) bool { return dataplane.BypassesSidecar(p, to) }

// Declares reports whether a container declares a port, and whether the pod declares its ports at all.
func Declares(pod *snapshot.Pod, port int) (declares, known bool) {
	declares, others := dataplane.DeclaresPort(pod, port)
	return declares, declares || others
}

// Unresolved returns the reason why DNS has no address for a service, or "" if it has one.
func (f *Follower) Unresolved(caller *mesh.Proxy, svc *mesh.Service) string {
	failure := f.network.Resolve(f.network.PodOf(caller), svc.Host, 0).Failure
	if failure == dataplane.ServiceNotInInput {
		return NoName
	}
	return detailsByReason[failure]
}

// Unread returns the address of a Service that discoverySelectors hide from istiod. For any other
// name, it returns the zero address.
func (f *Follower) Unread(caller *mesh.Proxy, name string) netip.Addr {
	answer := f.network.Resolve(f.network.PodOf(caller), name, 0)
	if answer.Service == nil || answer.Failure != "" || caller.View.Selected(answer.Service.Namespace) {
		return netip.Addr{}
	}
	return answer.Records[0].Address.Addr()
}

// PodNamed returns the headless service and the address that istiod's registry has for a lowercase
// pod name such as db-0.db.data. The service is nil if there is none.
func PodNamed(caller *mesh.Proxy, name string) (*mesh.Service, netip.Addr) {
	pod, of, _ := strings.Cut(name, ".")
	for _, svc := range Named(caller, of) {
		if !svc.Kubernetes || !svc.Headless() {
			continue
		}
		for _, e := range caller.View.EndpointsOfAllPorts(svc) {
			if e.Hostname == pod && e.Subdomain == svc.ObjectName {
				return svc, Address([]string{e.Address})
			}
		}
	}
	return nil, netip.Addr{}
}

// NamesPods reports whether the pods of a service have DNS names.
func NamesPods(view *mesh.View, svc *mesh.Service) bool {
	return svc.Kubernetes && svc.Headless() && slices.ContainsFunc(view.EndpointsOfAllPorts(svc), func(e *mesh.Endpoint) bool {
		return e.Hostname != "" && e.Subdomain == svc.ObjectName
	})
}

// Resolve returns one address that istiod's registry has for a service, or Outside. For a headless
// service, it prefers an endpoint other than the client.
func Resolve(caller *mesh.Proxy, svc *mesh.Service, port int) netip.Addr {
	if svc.Resolution == mesh.Alias { // ExternalName: another name's address
		if behind := Meant(caller.View.ServicesByHost(strings.ToLower(strings.TrimSuffix(svc.ExternalName, "."))), port); behind != nil && behind.Resolution != mesh.Alias {
			return Resolve(caller, behind, port)
		}
		return Outside
	}
	if svc.Kubernetes && svc.Headless() {
		rows := caller.View.BalancedByPort(svc, port)
		if len(rows) == 0 {
			rows = caller.View.EndpointsOfAllPorts(svc) // DNS knows no ports
		}
		if other := slices.IndexFunc(rows, func(e *mesh.Endpoint) bool { return !slices.Contains(caller.IPs, e.Address) }); other >= 0 {
			return Address([]string{rows[other].Address})
		}
		if len(rows) > 0 {
			return Address([]string{rows[0].Address})
		}
	}
	if a := Address(svc.AddressesFor(caller)); !a.IsUnspecified() {
		return a
	}
	return Outside
}
