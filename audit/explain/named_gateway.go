package explain

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// blameNamedGateway moves a cause to the Gateway that the host's route names. Several Gateways can share the listener.
func (x *explainer) blameNamedGateway(c *result.Cause, r *follow.Round, host string) {
	var named []string
	for _, vs := range r.Proxy.View.VirtualServices {
		if specific(vs, host) > 0 {
			named = append(named, vs.Spec.GetGateways()...)
		}
	}
	servers := slices.DeleteFunc(x.serversOn(r), func(s *scope.Server) bool { return !slices.Contains(named, s.GatewayName()) })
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
