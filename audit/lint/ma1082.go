package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// A warning, because load balancers and ingress controllers also have settings outside the input.
var edgeCannotConnect = &Rule{
	ID: "MA1082", Name: "load-balancer-or-ingress-blocked", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "VirtualService", "EnvoyFilter", "Namespace", "Service", "Pod"},
	Run: func(p *Pass) {
		network := p.Ways.Network()
		for gateway, point := range network.GatewayEntryPoints {
			if mismatch := network.BalancerMismatch(gateway, point); mismatch != "" {
				p.Report(result.Finding{
					Object: network.Balancer(gateway, point).Object, Field: "metadata.annotations", Cause: sentence(mismatch),
					Message: fmt.Sprintf("gateway %s rejects its load balancer's connections to port %d", workloadName(gateway), point.Port),
				})
			}
		}
		reported := map[result.Ref]bool{}
		for _, r := range network.IngressRequests() {
			ends, err := p.Ways.Trace(r.Request)
			if err != nil || reported[r.Object] {
				continue
			}
			path := follow.Worst(ends).Path
			effect := "sends them in plaintext to a server that requires mutual TLS"
			switch passedThrough := func(s *dataplane.Step) bool { return s.Outcome.Reason == dataplane.Passthrough }; {
			case path.Outcome.Reason == dataplane.RegistryOnly:
				effect = "blocks them (REGISTRY_ONLY)"
			case path.Outcome.Reason != dataplane.NoFilterChain || !slices.ContainsFunc(path.Steps, passedThrough):
				continue
			}
			reported[r.Object] = true
			p.Report(result.Finding{
				Object: r.Object, Field: r.Field,
				Message: fmt.Sprintf("%s cannot forward requests for %s to Service %s", r.Source.System, r.Target, r.Service),
				Cause: fmt.Sprintf("The controller's sidecar has no route for requests with Host %s on port %d, so it %s. "+
					"Make the controller use the Service's cluster IP and host name.", r.Authority(), r.Port, effect),
			})
		}
	},
}
