package plugin

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// meshMembers lists the selected proxies of every kind, and the selected pods in ambient mode.
func meshMembers(m *audit.Mesh, s audit.Selection) []result.Proxy {
	return slices.Concat(audit.ProxiesOf(m, s), audit.AmbientPods(m, s), audit.ZtunnelsOf(m, s))
}

// onlyForwards reports whether a proxy cannot be the client of a request.
func onlyForwards(p result.Proxy) bool { return p.Kind == result.Waypoint || p.Kind == result.Ztunnel }

// clientsOrZtunnels lists the selected clients, or else the selected ztunnels, so that the error can say what they are.
func clientsOrZtunnels(m *audit.Mesh, s audit.Selection) []result.Proxy {
	if clients := audit.Callers(m, s); len(clients) > 0 {
		return clients
	}
	return audit.ZtunnelsOf(m, s)
}
