package explain

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// blameNamedGateway moves a cause to the Gateway that the host's most specific route names. Several Gateways can share the listener.
func (x *explainer) blameNamedGateway(c *result.Cause, r *follow.Round, host string) {
	servers := x.serversOn(r)
	ranks := map[string]int{} // of each Gateway's most specific route for the host
	best := 0
	for _, vs := range r.Proxy.View.VirtualServices {
		for _, s := range servers {
			if slices.Contains(vs.Spec.GetGateways(), s.GatewayName()) {
				ranks[s.GatewayName()] = max(ranks[s.GatewayName()], specific(vs, host))
				best = max(best, ranks[s.GatewayName()])
			}
		}
	}
	servers = slices.DeleteFunc(servers, func(s *scope.Server) bool { return best == 0 || ranks[s.GatewayName()] < best })
	var served []string
	for _, s := range servers {
		if s.Gateway.Ref() == servers[0].Gateway.Ref() {
			served = append(served, s.SNIHosts()...)
		}
	}
	if len(served) > 0 {
		c.Object = servers[0].Gateway.Ref()
		c.Text = noServerText(host, served)
	}
}

func noServerText(host string, served []string) string {
	return "the Gateway has no server for " + host + ", only for " + strings.Join(served, ", ")
}
