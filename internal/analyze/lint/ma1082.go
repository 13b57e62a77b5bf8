package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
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
		for _, rule := range network.IngressRules() {
			r, modeled := network.UpstreamRequest(rule, rule.Request(dataplane.Request{Path: rule.Path}))
			if !modeled || r.Scheme.IsTLS() || reported[rule.Object] { // no sidecar reads the Host header inside TLS
				continue
			}
			ends, err := p.Ways.Trace(r)
			if err != nil {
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
			reported[rule.Object] = true
			p.Report(result.Finding{
				Object: rule.Object, Field: rule.Field,
				Message: fmt.Sprintf("%s cannot forward requests for %s to Service %s", workloadName(rule.Pod), rule.Host+rule.Path, rule.Backend),
				Cause: fmt.Sprintf("The controller's sidecar has no route for requests with Host %s on port %d, so it %s. "+
					"Make the controller use the Service's cluster IP and host name.", r.Authority(), r.Port, effect),
			})
		}
	},
}
