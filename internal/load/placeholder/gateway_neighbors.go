package placeholder

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// reportNeighbors reports the edited policies and load balancers that might select a missing gateway, but do not select its placeholder.
// If the Gateway is missing too, it might select a gateway in the input.
func (f *fit) reportNeighbors(reading identities, placeholder gatewayPods, isGatewayMissing bool) {
	mightSelect := func(namespace string, selector map[string]string, showsEffect bool) bool {
		selected := gatewayPods{namespace: namespace, labels: selector}.identity()
		isKnown := func(x *index) bool { return x.hasWorkload(namespace, selector) }
		isGateway := matchesAny(f.base.proxyLabels, selector) || f.commitsRunningGateway(namespace, selector)
		switch {
		case len(selector) == 0, snapshot.Selects(selector, placeholder.labels) && (namespace == "" || namespace == placeholder.namespace):
			return false
		case isGateway && (showsEffect || !isGatewayMissing), !isGateway && (isKnown(f.base) || isKnown(f.head)):
			return false
		case !isGatewayMissing && !f.isPossible(withLabels(podLabel, placeholder.labels).and(selected...)):
			return false
		}
		isPlausible := isGateway || namespace == "" || namespace == placeholder.namespace || selected.isNamedLikeGateway()
		return isPlausible && len(f.intersect(reading, identities{selected})) > 0
	}
	changed := effect.Wording(changeVerb(f.base.files, f.head.files))
	for _, p := range f.changedPolicies() {
		namespace := p.ref.Namespace
		if namespace == f.head.control.root && p.ref.Kind != "NetworkPolicy" {
			namespace = ""
		}
		// Only an AuthorizationPolicy depends on the hosts of a Gateway. The gateway's known requests show the effect of the others.
		if !p.isFilter && mightSelect(namespace, p.selector, p.ref.Kind != "AuthorizationPolicy") {
			f.gaps.Block("proxy-missing", p.ref,
				effect.Problem("this policy %s, and might apply to a gateway that is not in the input.", changed).Next(supplyGateway))
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(f.base.services)) {
		for _, old := range f.base.services[namespace] {
			isBalancer := old.Spec.Type == corev1.ServiceTypeLoadBalancer && !isSynthesized(old.Labels)
			if isBalancer && losesTarget(old, f.after().byName[keyOf(old)]) && mightSelect(namespace, old.Spec.Selector, false) {
				f.report(f.before().visibility[keyOf(old)][0].sources[0],
					effect.Problem("this load balancer loses a port, and might lead to a gateway that is not in the input."))
			}
		}
	}
}

// commitsRunningGateway reports whether the change adds the pods of a gateway that a Service of the base already selects.
func (f *fit) commitsRunningGateway(namespace string, selector map[string]string) bool {
	return slices.ContainsFunc(f.head.proxyLabels, func(labels map[string]string) bool {
		selectsPods := func(svc *corev1.Service) bool {
			return len(svc.Spec.Selector) > 0 && !isSynthesized(svc.Labels) && snapshot.Selects(svc.Spec.Selector, labels)
		}
		return snapshot.Selects(selector, labels) && slices.ContainsFunc(f.base.services[namespace], selectsPods)
	})
}

// losesTarget reports whether a Service stops forwarding a port as before. The new version is nil if it is deleted.
func losesTarget(old, now *corev1.Service) bool {
	isLost := func(p corev1.ServicePort) bool {
		return !slices.ContainsFunc(now.Spec.Ports, func(q corev1.ServicePort) bool {
			return q.Port == p.Port && q.TargetPort.StrVal == p.TargetPort.StrVal && targetPort(now, q.Port) == targetPort(old, p.Port)
		})
	}
	return now == nil || !maps.Equal(old.Spec.Selector, now.Spec.Selector) || slices.ContainsFunc(old.Spec.Ports, isLost)
}

const (
	// gatewayMissing marks an edit that works with some of the gateways which fit the input, and fails with others.
	gatewayMissing result.GapCode = "gateway-missing"

	supplyGateway = "Add the gateway's manifests " + effect.ToInput + ", or use --on with a cluster snapshot."
)

func (p *gatewayPlan) report(object result.Ref, m effect.Message) {
	p.gaps.Block(gatewayMissing, object, m.Next(supplyGateway))
}
