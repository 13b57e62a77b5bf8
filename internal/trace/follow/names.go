package follow

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Outside is the address of every host outside the cluster.
var Outside = dataplane.ExternalAddress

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

// Redirection returns a pod's capture settings in a comparable form. They are empty by default.
func Redirection(p *mesh.Proxy) (outbound, inbound string) { return dataplane.CaptureSettings(p) }

// PassesBy reports whether an application's connection to an address avoids its sidecar.
func PassesBy(p *mesh.Proxy, to netip.AddrPort) bool { return dataplane.BypassesSidecar(p, to) }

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
