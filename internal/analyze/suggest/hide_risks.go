package suggest

import (
	"net/netip"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// hasUntracedRisk reports whether hiding a Service can break a request, although a trace would show that it passes through.
func (a *advisor) hasUntracedRisk(ref result.Ref) bool {
	svc := a.servicesOf(ref)[0]
	usesMesh := a.hasExportedRoute(svc.Host, ref.Namespace) || a.hasTunnel(svc.Host)
	return usesMesh || a.hasClaimedEndpoint(ref) || a.mayStallOnDetection(svc)
}

// hasTunnel reports whether a DestinationRule sends the connections to a host through an HTTP proxy.
func (a *advisor) hasTunnel(host string) bool {
	return slices.ContainsFunc(a.views, func(view *mesh.View) bool {
		return slices.ContainsFunc(view.DestinationRules, func(rule *snapshot.Config[*networking.DestinationRule]) bool {
			name := rule.Spec.GetHost()
			applies := hostname.Within(host, name) || view.KubernetesHost(name, rule.Namespace) == host
			return rule.Spec.GetTrafficPolicy().GetTunnel() != nil && applies
		})
	})
}

// mayStallOnDetection reports whether an HTTP service has the number of a port on which the server speaks first.
// Without the Service's own listener, that service's listener would wait for the client's data.
func (a *advisor) mayStallOnDetection(svc *mesh.Service) bool {
	return slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool {
		detectsProtocol := func(other *mesh.Service) bool {
			same := other.Port(port.Number)
			mayBeHTTP := same != nil && (same.Protocol.IsHTTP() || same.Protocol.IsAuto())
			return mayBeHTTP && other.Host != svc.Host
		}
		return dataplane.ServerFirstProtocol(svc, &port) != "" &&
			slices.ContainsFunc(a.views, func(view *mesh.View) bool { return slices.ContainsFunc(view.Services, detectsProtocol) })
	})
}

// hasExportedRoute reports a route to a host that other namespaces see. Passthrough would skip it, even if it only rewrites a header.
func (a *advisor) hasExportedRoute(host, namespace string) bool {
	isOther := func(name string) bool { return name != "." && name != namespace }
	isExported := func(vs *mesh.VirtualService) bool { return slices.ContainsFunc(vs.ExportTo, isOther) }
	return slices.ContainsFunc(a.views, func(view *mesh.View) bool { return slices.ContainsFunc(a.index(view).RoutesTo[host], isExported) })
}

// hasClaimedEndpoint reports whether a ServiceEntry has the port and address of one of a headless Service's endpoints.
// It would take over that endpoint's requests, and the traces reach only one endpoint.
func (a *advisor) hasClaimedEndpoint(ref result.Ref) bool {
	svc := a.servicesOf(ref)[0]
	if !svc.Headless() {
		return false
	}
	isShared := func(entryPort *networking.ServicePort) bool {
		return slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return port.Number == int(entryPort.GetNumber()) })
	}
	var claimed []string
	for i := range a.snap.ServiceEntries {
		if spec := a.snap.ServiceEntries[i].Spec; slices.ContainsFunc(spec.GetPorts(), isShared) {
			claimed = append(claimed, spec.GetAddresses()...)
		}
	}
	isClaimed := func(endpoint snapshot.SliceEndpoint) bool {
		return slices.ContainsFunc(claimed, func(addresses string) bool { return containsAny(addresses, endpoint.Addresses) })
	}
	return slices.ContainsFunc(a.snap.Slices, func(slice snapshot.EndpointSlice) bool {
		return slice.Namespace == ref.Namespace && slice.Service == ref.Name && slices.ContainsFunc(slice.Endpoints, isClaimed)
	})
}

// containsAny reports whether an address or CIDR range includes one of some addresses.
func containsAny(addressOrRange string, addresses []string) bool {
	prefix, _ := netip.ParsePrefix(addressOrRange) // an invalid prefix contains nothing
	return slices.ContainsFunc(addresses, func(text string) bool {
		address, _ := netip.ParseAddr(text)
		return text == addressOrRange || prefix.Contains(address)
	})
}
