package lint

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// To the server the caller is the gateway, whoever its client is.
var gatewayNotAllowed = &Rule{
	ID: "MA1028", Name: "gateway-not-allowed", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "RequestAuthentication", "Service", "Pod"},
	Run: func(p *Pass) {
		p.reportGatewaysDeniedByZtunnel()
		guarded, services := p.guardedProxies()
		for s, router := range p.scopes() {
			if router.Kind != mesh.RouterProxy || len(guarded) == 0 {
				continue
			}
			own := slices.ContainsFunc(p.groups[s.ID], func(g *result.Group) bool { return guarded[g] })
			parts := map[string]*result.Part{} // that lead to a cluster
			for _, r := range slices.Concat(s.Resources.RDS, s.Resources.LDS) {
				for _, part := range r.AllParts() {
					for _, to := range part.To {
						cluster := strings.TrimPrefix(to, "cluster ")
						name := envoy.ParseClusterName(cluster)
						if parts[cluster] == nil && slices.Contains(routing, part.By.Kind) && (own || services[fmt.Sprintf("%s:%d", name.Host, name.Port)]) {
							parts[cluster] = part
						}
					}
				}
			}
			var refusals []refusal
			for cluster, end := range p.refused(router, parts) {
				policy, rule := p.decider(end.Last())
				refusals = append(refusals, refusal{end, p.leaderOf(router.View, parts[cluster], envoy.ParseClusterName(cluster)), policy, rule})
			}
			// Where no policy allows a call, it does not matter that another one denies some.
			slices.SortFunc(refusals, func(a, b refusal) int {
				return cmp.Or(cmp.Compare(min(a.rule, 0), min(b.rule, 0)), strings.Compare(a.end.Last().Call.Path, b.end.Last().Call.Path))
			})
			told := map[[2]any]bool{}
			for _, r := range refusals {
				if key := [2]any{r.end.Last().Proxy, r.route}; !told[key] && r.policy != nil {
					told[key] = true
					p.refusesClients(&r, p.groups[s.ID])
				}
			}
		}
	},
}

// refusal is how all calls end that a route leads through a gateway.
type refusal struct {
	end    *follow.End
	route  result.Ref
	policy *authorizationPolicy
	rule   int // that denies them; -1: none allows them
}

// guardedProxies are the groups that policies let calls in to, or not, and the hosts and ports of
// their Services.
func (p *Pass) guardedProxies() (groups map[*result.Group]bool, services map[string]bool) {
	groups, services = map[*result.Group]bool{}, map[string]bool{}
	for view, policy := range p.enforced() {
		for _, g := range p.guarded(view, policy, result.Sidecar, result.Router, result.Waypoint) {
			groups[g] = true
		}
	}
	for g := range groups {
		for _, svc := range p.Proxy(g).WaypointServices() {
			for _, port := range svc.Ports {
				services[fmt.Sprintf("%s:%d", svc.Host, port.Number)] = true
			}
		}
		for _, t := range p.Proxy(g).Targets {
			services[fmt.Sprintf("%s:%d", t.Service.Host, t.Port.Number)] = true
		}
	}
	return groups, services
}

// refused are the clusters among some to which a gateway leads calls that policies refuse, whatever their
// clients send, each with the end of one. If somebody is let in, or it is not known, a cluster is none.
func (p *Pass) refused(router *mesh.Proxy, among map[string]*result.Part) map[string]*follow.End {
	refused, open := map[string]*follow.End{}, map[string]bool{}
	if len(among) == 0 {
		return nil
	}
	for call, about := range p.requestsToAny(router, func(name string) bool { return among[name] != nil && !open[name] }) {
		ends, err := p.Ways.Call(router, call)
		if err != nil {
			return nil
		}
		end := follow.Worst(ends)
		cluster := cmp.Or(end.Rounds[0].Branch.Outcome.Cluster, about)
		if open[cluster] || end.Rounds[0].Branch.Outcome.Cluster == "" && !end.Rounds[0].Branch.ByPolicy() {
			continue
		}
		passes := !end.Last().Branch.ByPolicy() // whatever becomes of it then
		admitted, _, err := p.Ways.Admitted(call, ends, func(as calls.Call) ([]follow.End, error) {
			ends, err := p.Ways.Call(router, as)
			if err == nil {
				if tried := follow.Worst(ends); tried.Last().Branch.ByPolicy() { // what the first policy asks for is there
					end = tried
				} else if tried.Rounds[0].Branch.Outcome.Cluster == cluster { // else it is redirected
					passes = true
				}
			}
			return ends, err
		})
		switch {
		case err != nil || passes || admitted.By != nil:
			open[cluster] = true
			delete(refused, cluster)
		case len(admitted.Calls) == 0 && refused[cluster] == nil && among[cluster] != nil:
			refused[cluster] = &end
		}
	}
	return refused
}

// refusesClients tells of the policies that refuse all calls that a route leads through a gateway.
func (p *Pass) refusesClients(r *refusal, groups []*result.Group) {
	first, last, policy, rule, route := &r.end.Rounds[0], r.end.Last(), r.policy, r.rule, r.route
	if closesToAll(policy, rule) {
		return
	}
	f := result.Finding{Object: policy.Ref(), Field: "spec.rules", Symptom: symptom(r.end.Outcome)}
	if rule >= 0 {
		f.Field = fmt.Sprintf("spec.rules[%d]", rule)
	}
	server, itself := shortName(last.Proxy), first.Proxy == last.Proxy
	identity := strings.TrimPrefix(first.Proxy.Identity(), "spiffe://")
	switch {
	case itself && rule < 0:
		f.Message = fmt.Sprintf("no policy on gateway %s allows requests for the routes of %s", server, refText(route))
	case itself:
		f.Message = fmt.Sprintf("policy denies all requests for the routes of %s", refText(route))
	case rule < 0:
		f.Message = fmt.Sprintf("no policy on %s allows requests from the gateway", server)
	default:
		f.Message = fmt.Sprintf("policy denies requests from the gateway to %s", server)
	}
	if !itself {
		f.Cause = fmt.Sprintf("%s routes requests to this workload through a gateway, "+
			"so they arrive with the gateway's identity, %s.", refText(route), identity)
	}
	if call := &last.Call; call.Protocol != calls.TCP {
		host := call.Authority
		if host == calls.Anything || host == calls.Unknown {
			host = ""
		}
		f.Cause += fmt.Sprintf(" For example, %s %s%s is denied.", cmp.Or(call.Method, http.MethodGet), host, call.Path)
		if !itself && first.Call.Header.Get("Authorization") != "" && call.Header.Get("Authorization") == "" {
			f.Cause += " The gateway removes the JWT before forwarding the request."
			f.Fix = forwardedTokens(first.Proxy)
		}
	}
	if !itself && !p.whole() && p.byPodAddress(last.Proxy) {
		p.NotJudged(policy.Ref(), "cannot check the policy because it matches on pod IP addresses, which are not in the input")
		return
	}
	if !p.isUnproven(policy.Ref(), p.Ways.Network().Doubt(&r.end.Path)) {
		p.Report(f, groups...).general = 2
	}
}

// shortName is a proxy's workload, else its pod.
func shortName(proxy *mesh.Proxy) string {
	if _, name, ok := strings.Cut(proxy.Workload, "/"); ok {
		return proxy.Namespace + "/" + name
	}
	return proxy.Namespace + "/" + proxy.Name
}

// forwardedTokens have a gateway leave tokens in the requests that it has checked.
func forwardedTokens(router *mesh.Proxy) (out []result.Fix) {
	for _, r := range readers(router) {
		for i, rule := range r.Spec.GetJwtRules() {
			if !rule.GetForwardOriginalToken() {
				out = append(out, result.Fix{Object: r.Ref(), Field: fmt.Sprintf("spec.jwtRules[%d]", i), YAML: "forwardOriginalToken: true"})
			}
		}
	}
	return out
}

// closesToAll reports a rule of a policy that denies calls whoever makes them: that is meant so.
func closesToAll(policy *authorizationPolicy, rule int) bool {
	return rule >= 0 && len(policy.Spec.GetRules()[rule].GetFrom())+len(policy.Spec.GetRules()[rule].GetWhen()) == 0
}

// byPodAddress reports a proxy whose policies name ranges that pods may have addresses of.
func (p *Pass) byPodAddress(server *mesh.Proxy) bool {
	ofPods := func(list []string) bool {
		return slices.ContainsFunc(list, func(text string) bool {
			a, err := netip.ParseAddr(strings.Split(text, "/")[0])
			return err == nil && (a.IsPrivate() || a.IsUnspecified() || netip.MustParsePrefix("100.64.0.0/10").Contains(a))
		})
	}
	return p.hasRule(server, func(rule *security.Rule) bool {
		return slices.ContainsFunc(rule.GetFrom(), func(from *security.Rule_From) bool {
			return ofPods(from.GetSource().GetIpBlocks()) || ofPods(from.GetSource().GetNotIpBlocks())
		}) || slices.ContainsFunc(rule.GetWhen(), func(when *security.Condition) bool {
			return (when.GetKey() == "source.ip" || when.GetKey() == destinationIP) && (ofPods(when.GetValues()) || ofPods(when.GetNotValues()))
		})
	})
}

const destinationIP = "destination.ip"

// hasRule reports that some policy of a proxy has such a rule.
func (p *Pass) hasRule(server *mesh.Proxy, is func(*security.Rule) bool) bool {
	for view, policy := range p.enforced() {
		if view == server.View && cause.Selects(policy, server) && slices.ContainsFunc(policy.Spec.GetRules(), is) {
			return true
		}
	}
	return false
}

// decider is the policy that refused a call, with its rule; -1: none allows it, and this one may. nil: one
// whose authorizer is not there (MA1021).
func (p *Pass) decider(at *follow.Round) (decided *authorizationPolicy, rule int) {
	if strings.Contains(at.Branch.Outcome.Details, "-deny-due-to-bad-CUSTOM-action") {
		return nil, -1
	}
	if policy, index := cause.PolicyOf(at.Proxy.View, at.Branch.Outcome.Details); policy != nil {
		return policy, index
	}
	causes, _ := p.Causes.Denied(at.Proxy, &at.Branch)
	for _, policy := range at.Proxy.View.Policies.AuthorizationPolicies {
		if len(causes) > 0 && policy.Ref() == causes[0].Object {
			return policy, -1
		}
	}
	return nil, -1
}

// leaderOf is the object of a virtual host's routes that leads to a destination: several may
// have routes for one host.
func (p *Pass) leaderOf(view *mesh.View, part *result.Part, to envoy.ClusterName) result.Ref {
	for _, vs := range view.VirtualServices {
		if !slices.Contains(part.From, vs.Namespace+"/"+vs.Name) {
			continue
		}
		if found := p.destinationOf(&deadEnd{ClusterName: to, route: vs.Ref()}); found.field != "" {
			return found.object
		}
	}
	return part.By
}
