package placeholder

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// locate chooses the name and identity of a Gateway's pods. Manifests decide first, then the routes, and then Istio's conventions.
// It returns several workloads if the routes conflict.
func (p *gatewayPlan) locate(x *index, g gateway, services []*corev1.Service) (workloads []gatewayWorkload) {
	role, guess := x.conventionalPods(g)
	known := gatewayPods{namespace: g.service.Namespace, labels: g.spec.GetSelector()}
	if x.control.gatewaysByNamespace {
		known.namespace = guess.namespace
	}
	if len(services) > 0 {
		known.namespace, known.labels = services[0].Namespace, union(known.labels, services[0].Spec.Selector)
	}
	if patch, found := selectedWorkload(x.files.GatewayPatches, g); found {
		known.namespace, known.labels = keyOf(patch.Obj).Namespace, union(known.labels, effect.PodTemplate(patch.Obj).Labels)
	}
	own := p.gatewaysSelecting(g, union(guess.labels, known.labels))
	entrance := cmp.Or(g.service, p.entranceOf(x, own, role))
	if w, found := p.committedPods(g, own, known); found {
		if entrance.Namespace == w.namespace {
			w.entrance = entrance.Name
		}
		return []gatewayWorkload{w}
	}
	name := guess.name
	if known.namespace != "" && known.namespace != entrance.Namespace {
		entrance = snapshot.Key{}
	}
	if entrance.Name != "" {
		known.namespace, name = entrance.Namespace, entrance.Name
	} else if len(services) > 0 && !p.needsService(g, known.labels, services) {
		name = services[0].Name
	}
	known.namespace = cmp.Or(known.namespace, x.policyNamespace(union(guess.labels, known.labels)))
	guess.account = cmp.Or(guess.account, name)

	f := p.newFit(own, known.identity())
	if known.namespace == "" {
		f.addHomes(g, role)
	}
	f.solve(p.editedSelectors(known.labels))
	if !p.isComparison {
		f.readings = []identities{slices.Concat(f.readings...)}
	}
	for _, reading := range f.readings {
		pods := f.choose(reading, role, guess.gatewayPods)
		attracts := func(other gateway) bool {
			return other.key != g.key && snapshot.Selects(other.spec.GetSelector(), pods.labels)
		}
		if g.hasPrivateSelector() && slices.ContainsFunc(p.allGateways(), attracts) { // wildcard servers would shadow that Gateway
			pods.labels = known.labels
		}
		if p.base != p.head {
			f.reportNeighbors(reading, pods, g.hasPrivateSelector())
		}
		workloads = append(workloads, gatewayWorkload{gatewayPods: pods, name: name, entrance: entrance.Name})
	}
	return workloads
}

// The values of the label "istio" on the gateways of istioctl's profiles, of the Helm guides and of AKS.
var (
	profileRoles = []string{"ingressgateway", "egressgateway", "eastwestgateway"}
	chartRoles   = []string{"ingress", "egress"}
)

const aksRole = "aks-istio-ingressgateway"

// correctedSelectors replaces each Gateway of the base that misspells the label of a profile's gateway, if the change corrects it.
// The misspelled selector never had pods.
func (p *gatewayPlan) correctedSelectors() []gateway {
	gateways := slices.Clone(p.base.gateways)
	for i, old := range gateways {
		role := old.spec.GetSelector()["istio"]
		corrects := func(now gateway) bool {
			corrected := now.spec.GetSelector()["istio"]
			return now.key == old.key && corrected != role && slices.Contains(profileRoles, corrected) && snapshot.Nearly(role, corrected)
		}
		if at := slices.IndexFunc(p.head.gateways, corrects); at >= 0 && !matchesAny(p.base.proxyLabels, old.spec.GetSelector()) {
			gateways[i].spec = p.head.gateways[at].spec
		}
	}
	return gateways
}

// conventionalPods guesses from the names that Istio's charts use. The account is empty if they suggest none.
func (x *index) conventionalPods(g gateway) (role string, w gatewayWorkload) {
	selector := g.spec.GetSelector()
	role = cmp.Or(selector["istio"], selector["app"], selector["app.kubernetes.io/name"], selector[gatewayNameLabel])
	role = strings.TrimPrefix(role, "istio-")
	w.name = cmp.Or(selector["app"], role)
	if slices.Contains(profileRoles, role) {
		w.name, w.account = "istio-"+role, "istio-"+role+"-service-account"
		w.labels = map[string]string{"app": w.name, "istio": role}
	}
	if len(validation.IsDNS1123Label(w.name)) > 0 {
		w.name = "gateway"
	}
	own := g.key.Namespace
	isBackend := func(r reference) bool { return r.service.Namespace == own }
	isWithApplication := len(x.podLabels[own]) > 0 || slices.ContainsFunc(x.references, isBackend)
	switch {
	case strings.HasPrefix(role, aksRole):
		w.namespace = "aks-istio-ingress"
	case isWithApplication && !x.control.gatewaysByNamespace:
		w.namespace = x.control.namespace
	default:
		w.namespace = own
	}
	return role, w
}

// gatewaysSelecting returns the Gateways of both revisions that share the pods of g.
func (p *gatewayPlan) gatewaysSelecting(g gateway, podLabels map[string]string) []snapshot.Key {
	keys := []snapshot.Key{g.key}
	if g.hasPrivateSelector() {
		podLabels = g.spec.GetSelector()
	}
	for _, other := range p.allGateways() {
		if other.selects(podLabels) {
			keys = append(keys, other.key)
		}
	}
	return slices.Compact(slices.SortedFunc(slices.Values(keys), snapshot.Key.Compare))
}

func selectedWorkload(objects []load.Object, g gateway) (load.Object, bool) {
	for _, o := range objects {
		if pod := effect.PodTemplate(o.Obj); pod != nil && snapshot.Selects(g.spec.GetSelector(), pod.Labels) && declaresProxy(pod) {
			return o, true
		}
	}
	return load.Object{}, false
}

// committedPods finds the pods that the change adds for a Gateway. They are presumed to run already.
func (p *gatewayPlan) committedPods(g gateway, own []snapshot.Key, known gatewayPods) (w gatewayWorkload, found bool) {
	if !matchesAny(p.head.proxyLabels, g.spec.GetSelector()) {
		return w, false
	}
	o, found := selectedWorkload(p.head.objects, g)
	if !found || p.base.defined[keyOf(o.Obj)] || isSynthesized(labelsOf(o.Obj)) {
		return w, false
	}
	ref, pod := refOf(o), effect.PodTemplate(o.Obj)
	ref.Source = o.Source
	w = gatewayWorkload{name: ref.Name, committed: o.Obj}
	w.gatewayPods = gatewayPods{namespace: ref.Namespace, account: cmp.Or(pod.Spec.ServiceAccountName, "default"), labels: pod.Labels}
	f := p.newFit(own, known.identity())
	f.homes.Insert(ref.Namespace)
	f.ownNames.Insert(ref.Namespace)
	f.checkCommitted(ref, w.identity())
	return w, true
}

// entranceOf returns the Service through which sidecars reach an egress gateway, or the zero value.
func (p *gatewayPlan) entranceOf(x *index, gateways []snapshot.Key, role string) snapshot.Key {
	for _, r := range x.references {
		if strings.Contains(role, "egress") && strings.HasSuffix(r.service.Name, role) {
			return r.service
		}
	}
	for _, key := range gateways {
		for _, route := range slices.Concat(p.before().routes[key], p.after().routes[key]) {
			if route.entrance.Name != "" && p.before().byName[route.entrance] == nil {
				return route.entrance
			}
		}
	}
	return snapshot.Key{}
}

// policyNamespace returns the namespace of a policy that selects some pods, or "".
func (x *index) policyNamespace(podLabels map[string]string) string {
	for _, p := range x.policies {
		if !p.isFilter && p.ref.Namespace != x.control.root && snapshot.Selects(p.selector, podLabels) {
			return p.ref.Namespace
		}
	}
	return ""
}

// editedGateways yields both revisions of each Gateway that selects some pods in the base.
func (p *gatewayPlan) editedGateways(podLabels map[string]string) iter.Seq2[gateway, gateway] {
	return func(yield func(gateway, gateway) bool) {
		inHead := map[snapshot.Key]gateway{}
		for _, g := range p.head.gateways {
			inHead[g.key] = g
		}
		for _, old := range p.base.gateways {
			now, isKept := inHead[old.key]
			if isKept && old.spec != now.spec && old.selects(podLabels) && !yield(old, now) {
				return
			}
		}
	}
}

// editedSelectors omits a selector that matches a gateway in the input. The trace decides that edit.
func (p *gatewayPlan) editedSelectors(podLabels map[string]string) (selectors []restriction) {
	for _, now := range p.editedGateways(podLabels) {
		selector := now.spec.GetSelector()
		if !matchesAny(p.head.proxyLabels, selector) {
			selectors = append(selectors, restriction{[]result.Ref{now.ref}, identities{withLabels(podLabel, selector)}})
		}
	}
	return selectors
}
