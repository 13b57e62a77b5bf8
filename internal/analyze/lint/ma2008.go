package lint

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var gatewayWithoutProxies = &Rule{
	ID: "MA2008", Name: "gateway-without-proxies", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Pod"},
	Run: func(p *Pass) {
		served := map[string]bool{}
		for g, proxy := range p.gateways() {
			merged := p.merged(proxy)
			if merged == nil {
				continue
			}
			for _, name := range merged.Names {
				served[name] = true
			}
			lost, taking := p.lostHosts(proxy), takingHosts(merged)
			for _, skipped := range merged.Skipped {
				told := slices.ContainsFunc(lost, func(l lostHost) bool { return l.own == skipped.Server }) // by MA1024, of who fails
				if s := skipped.Server; s.Gateway.MadeOf == nil && !told {
					f := result.Finding{
						Object: s.Gateway.Ref(), Field: s.Field(),
						Message: "istiod ignores this Gateway server",
						Cause:   sentence(skipped.Reason),
					}
					if closed := p.unanswered(proxy, s, taking); len(closed) > 0 {
						f.Severity, f.Symptom = result.SeverityError, "connection closed NR"
						f.Cause += fmt.Sprintf(" No other Gateway server accepts connections for %s.", strings.Join(closed, ", "))
						f.Fix = []result.Fix{{Object: f.Object, Field: f.Field, YAML: "hosts: " + list(taking.left(s), "", "")}}
					}
					p.Report(f, g)
				}
			}
		}
		for _, view := range p.Mesh.Views {
			for _, g := range view.Gateways {
				if served[g.Namespace+"/"+g.Name] || g.MadeOf != nil {
					continue
				}
				switch meant := p.gatewayMeant(view, g.Spec.GetSelector()); {
				case meant == nil && !p.whole() && !inventory.LacksGatewayPods(p.Mesh.Snapshot, g.Ref()):
					p.NotJudged(g.Ref(), "no gateway pod in the input has the labels %s", labels.FormatLabels(g.Spec.GetSelector()))
				default:
					f := result.Finding{
						Object: g.Ref(), Field: "spec.selector",
						Message: "Gateway selects no pods",
						Cause:   fmt.Sprintf("No gateway pod has the labels %s.", labels.FormatLabels(g.Spec.GetSelector())),
					}
					if bound(view, g.Namespace+"/"+g.Name) > 0 {
						f.Severity = result.SeverityError
						f.Message += ", so its VirtualServices receive no traffic"
					}
					if view.Flags.ScopeGatewayToNamespace && maps.Equal(meant, g.Spec.GetSelector()) {
						f.Cause = "The matching gateway pods are in another namespace. istiod runs with PILOT_SCOPE_GATEWAY_TO_NAMESPACE, " +
							"so a Gateway selects pods only in its own namespace."
					} else if meant != nil {
						f.Cause += didYouMean(labels.FormatLabels(meant))
						f.Fix = []result.Fix{{Object: f.Object, Field: "spec", YAML: "selector: " + snapshot.Flow(meant)}}
					} else if installed := p.gatewayRoles(); len(installed) > 0 {
						f.Cause += didYouMean(strings.Join(installed, " or "))
					}
					if inventory.LacksGatewayPods(p.Mesh.Snapshot, g.Ref()) {
						f.Cause += " If another repository installs the gateway, add it to the input."
					}
					p.Report(f)
				}
			}
		}
	},
}

// unanswered are the hosts for TLS of a server that is left out which VirtualServices have routes for,
// and no other server takes.
func (p *Pass) unanswered(proxy *mesh.Proxy, s *scope.Server, taking taking) (out []string) {
	for _, vs := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, s.GatewayName()) {
		for _, host := range s.Common(vs) {
			if s.Spec.GetTls() != nil && !s.HTTPSRedirect() && taking.of(s, host) == nil && !slices.Contains(out, host) {
				out = append(out, host)
			}
		}
	}
	return out
}

// left are the hosts of a server that no other server has.
func (t taking) left(s *scope.Server) []string {
	return slices.DeleteFunc(slices.Clone(s.Spec.GetHosts()), func(host string) bool {
		return t[takenName{s.Port, s.Bind, strings.ToLower(host[strings.Index(host, "/")+1:])}] != nil
	})
}

// gatewayMeant are labels of gateway pods that a selector nearly has; nil: none has such.
func (p *Pass) gatewayMeant(view *mesh.View, selector map[string]string) map[string]string {
	for _, proxy := range p.gateways() {
		if meant := snapshot.NearLabels(proxy.Pod.Labels, selector); proxy.View == view && len(meant) > 0 {
			return meant
		}
	}
	return nil
}

// gatewayRoles returns the "istio" labels of the gateway pods.
func (p *Pass) gatewayRoles() (roles []string) {
	for _, proxy := range p.gateways() {
		if role := proxy.Pod.Labels["istio"]; role != "" && !proxy.Pod.Placeholder() {
			roles = append(roles, "istio="+role)
		}
	}
	slices.Sort(roles)
	return slices.Compact(roles)
}

// bound is how many VirtualServices name a Gateway and no other.
func bound(view *mesh.View, gateway string) (n int) {
	for _, vs := range view.VirtualServices {
		if slices.Equal(vs.Spec.GetGateways(), []string{gateway}) {
			n++
		}
	}
	return n
}
