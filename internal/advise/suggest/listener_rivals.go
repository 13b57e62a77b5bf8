package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

func isHeadlessService(svc *mesh.Service) bool { return svc.Kubernetes && svc.Headless() }

// withListenerRivals returns a resource, followed by the public headless Services that compete for its listeners, or for theirs.
// A sidecar has one listener for each endpoint address and port of a headless Service. If the winner is hidden, a rival takes it over.
func (a *advisor) withListenerRivals(ref result.Ref) []result.Ref {
	group := []result.Ref{ref}
	for next := 0; next < len(group); next++ {
		for _, view := range a.views {
			for _, rival := range listenerRivals(view, group[next]) {
				if !slices.Contains(group, rival) {
					group = append(group, rival)
				}
			}
		}
	}
	return group
}

func listenerRivals(view *mesh.View, ref result.Ref) (rivals []result.Ref) {
	position := slices.IndexFunc(view.Services, func(svc *mesh.Service) bool { return svc.Ref == ref && isHeadlessService(svc) })
	if position < 0 {
		return nil
	}
	svc := view.Services[position]
	addresses := map[string]bool{}
	for _, e := range view.Endpoints.Of(svc.Host, svc.Namespace) {
		addresses[e.Address] = true
	}
	isShared := func(e mesh.Endpoint) bool { return addresses[e.Address] }
	for _, other := range view.Services {
		if other == svc || !isHeadlessService(other) || !shareListenerPort(svc, other) {
			continue
		}
		isPublic := slices.Contains(view.EffectiveExportTo(other), "*")
		if isPublic && slices.ContainsFunc(view.Endpoints.Of(other.Host, other.Namespace), isShared) {
			rivals = append(rivals, other.Ref)
		}
	}
	return rivals
}

// hasEndpointListeners is false for an HTTP port, which has one wildcard listener for all Services.
func hasEndpointListeners(port mesh.Port) bool {
	return port.Protocol.IsTCP() || port.Protocol.IsAuto()
}

func shareListenerPort(a, b *mesh.Service) bool {
	for _, port := range a.Ports {
		isSame := func(other mesh.Port) bool { return other.Number == port.Number && hasEndpointListeners(other) }
		if hasEndpointListeners(port) && slices.ContainsFunc(b.Ports, isSame) {
			return true
		}
	}
	return false
}
