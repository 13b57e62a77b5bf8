package coverage

import (
	"encoding/json"
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// canTakeOver reports whether each endpoint of a destination accepts the requests that a route already sends to some endpoint.
// The client is unknown without the root, so it compares what the endpoints require instead of tracing requests.
func (d *delegate) canTakeOver(to *networking.Destination, old *networking.HTTPRoute, base *delegate) bool {
	var serving []admission
	for _, target := range old.GetRoute() {
		if shareOf(old, target) > 0 { // the change can also remove those pods, or edit a policy of both destinations
			serving = slices.Concat(serving, base.admissionsOf(target.GetDestination()), d.admissionsOf(target.GetDestination()))
		}
	}
	serving = append(serving, admission{}) // if the input lacks the pods in use, they might require nothing
	return !slices.ContainsFunc(d.admissionsOf(to), func(a admission) bool { return !slices.ContainsFunc(serving, a.includes) })
}

// admission is what decides whether an endpoint accepts a request. The sets have JSON texts.
type admission struct {
	port int
	// obstacles can each reject a request.
	obstacles sets.Set[string]
	// A request must match one of the rules of each kind, unless they are nil.
	istioRules   []*security.Rule
	networkRules sets.Set[string]
}

// includes reports whether a accepts every request that other does.
func (a admission) includes(other admission) bool {
	samePort := a.port == other.port
	canCompareIstio := samePort && other.istioRules != nil
	canCompareNetwork := samePort && other.networkRules != nil
	istioAllows := a.istioRules == nil || canCompareIstio && includesRules(a.istioRules, other.istioRules)
	networkAllows := a.networkRules == nil || canCompareNetwork && a.networkRules.IsSuperset(other.networkRules)
	return other.obstacles.IsSuperset(a.obstacles) && istioAllows && networkAllows
}

func (d *delegate) admissionsOf(to *networking.Destination) (all []admission) {
	seen := sets.New[string]() // replicas are alike
	for _, e := range d.endpointsOf(to) {
		replicas := fmt.Sprint(e.Cluster, "/", e.Namespace, "/", e.Workload, ":", e.Port)
		if !seen.Has(replicas) {
			seen.Insert(replicas)
			all = append(all, d.admissionOf(e))
		}
	}
	return all
}

func (d *delegate) admissionOf(e *mesh.Endpoint) admission {
	a := admission{port: e.Port, obstacles: sets.New[string]()}
	if e.MTLS || e.Ambient {
		a.addIstioPolicies(d.view, e)
	}
	pod := d.network.Pod(dataplane.Source{Namespace: e.Namespace, Pod: e.Pod})
	if e.Pod == "" || pod == nil {
		return a
	}
	if isListed, listsOthers := dataplane.DeclaresPort(pod.Pod, e.Port); listsOthers && !isListed {
		a.obstacles.Insert(jsonOf("unlisted port", e.Port))
	}
	policies := d.network.NetworkPolicies()
	if policies == nil {
		return a
	}
	for _, ref := range policies.Isolating(pod.Pod, networkingv1.PolicyTypeIngress) {
		if policy := snapshot.Find(d.network.Mesh.Snapshot.NetworkPolicies, keyOf(ref)); policy != nil {
			a.networkRules = withRules(a.networkRules, policy.Spec.Ingress)
		}
	}
	return a
}

func (a *admission) addIstioPolicies(view *mesh.View, e *mesh.Endpoint) {
	selects := func(policy *snapshot.Meta, selector map[string]string) bool {
		return (policy.Namespace == e.Namespace || policy.Namespace == view.RootNamespace) && e.Labels.Include(selector)
	}
	for _, p := range view.Policies.AuthorizationPolicies {
		action := p.Spec.GetAction()
		isEnforced := !p.IsDryRun() && action != security.AuthorizationPolicy_AUDIT
		switch {
		case !isEnforced, !selects(&p.Meta, p.Spec.GetSelector().GetMatchLabels()):
		case action == security.AuthorizationPolicy_ALLOW:
			if a.istioRules == nil {
				a.istioRules = []*security.Rule{} // a policy without rules allows nothing
			}
			a.istioRules = append(a.istioRules, p.Spec.GetRules()...)
		default:
			a.obstacles.Insert(jsonOf(e.Port, action, p.Spec.GetProvider(), p.Spec.GetRules()))
		}
	}
	var tokenRules []*security.JWTRule
	for _, p := range view.Policies.RequestAuthentications {
		if selects(&p.Meta, p.Spec.GetSelector().GetMatchLabels()) {
			tokenRules = append(tokenRules, p.Spec.GetJwtRules()...)
		}
	}
	if a.istioRules != nil || len(tokenRules) > 0 { // an ALLOW rule can need the token's claims
		a.obstacles.Insert(jsonOf(tokenRules))
	}
}

// withRules never returns nil, because a policy without rules allows nothing.
func withRules(texts sets.Set[string], rules []networkingv1.NetworkPolicyIngressRule) sets.Set[string] {
	texts = texts.Clone()
	for _, rule := range rules {
		texts.Insert(jsonOf(rule))
	}
	return texts
}

func jsonOf(values ...any) string {
	text, _ := json.Marshal(values) // they were decoded from JSON
	return string(text)
}
