package overlay

import (
	"maps"
	"math"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const nameOverride = "gateway.istio.io/name-override"

// deployedFor returns the Deployment and Service that istiod manages for a Gateway.
// It uses names and labels, because synthesized resources and older snapshots have no owner references.
func (l *laying) deployedFor(gateway snapshot.Key) (keys []snapshot.Key) {
	spec, ok := l.base.SpecOf(gateway).(*gatewayv1.GatewaySpec)
	if !ok {
		return nil
	}
	for _, name := range []string{l.find(gateway).Annotations[nameOverride], gateway.Name, gatewayapi.DefaultName(gateway.Name, spec)} {
		for _, kind := range []string{"Deployment", "Service"} {
			key := snapshot.Key{Kind: kind, Namespace: gateway.Namespace, Name: name}
			m := l.find(key)
			if m != nil && m.Labels["gateway.istio.io/managed"] != "" && slices.Contains([]string{gateway.Name, ""}, m.Labels[gatewayLabel]) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// gatewayUpdate is the extent to which istiod might update a resource that it deployed.
type gatewayUpdate int

const (
	noUpdate          gatewayUpdate = iota
	updatesPorts                    // the listeners might have changed
	updatesIfOutdated               // the files have the Gateway's ConfigMap, whose previous content is unknown
	updatesAll
)

// gatewayUpdates returns the Deployments and Services that the files can affect, and those of their Gateways that are not in the files.
func (l *laying) gatewayUpdates() (updates map[snapshot.Key]gatewayUpdate, others []load.Object) {
	updates = map[snapshot.Key]gatewayUpdate{}
	gateways := &load.Result{Objects: slices.Clone(l.files.Objects)}
	gateways.Objects = slices.DeleteFunc(gateways.Objects, func(o load.Object) bool { return keyOf(o).Kind != snapshot.GatewayKind })
	inFiles := gateways.Snapshot().Routing
	for i := range l.base.Routing {
		before := &l.base.Routing[i]
		if before.Kind != snapshot.GatewayKind || l.isGone(&before.Meta) {
			continue
		}
		after := before
		if l.given[before.Key()] {
			after = snapshot.Find(inFiles, before.Key())
		}
		update := l.updateFor(before, after)
		for _, key := range l.deployedFor(before.Key()) {
			switch {
			case l.given[key]:
			case l.revisions.edited[key] && (update == updatesIfOutdated || key.Kind == "Deployment"):
				updates[key] = updatesAll
			case update > updatesPorts, update == updatesPorts && key.Kind == "Service":
				updates[key] = update
			}
		}
		if update != noUpdate && after == before {
			others = append(others, load.Object{Obj: restoreRouting(before), Source: before.Source})
		}
	}
	return updates, others
}

func (l *laying) updateFor(before, after *snapshot.Routing) gatewayUpdate {
	was, _ := before.Spec.(*gatewayv1.GatewaySpec)
	is, _ := after.Spec.(*gatewayv1.GatewaySpec)
	same := equality.Semantic.DeepEqual
	if !maps.Equal(before.Labels, after.Labels) || !maps.Equal(before.Annotations, after.Annotations) ||
		!same(was.Infrastructure, is.Infrastructure) || !same(was.Addresses, is.Addresses) {
		return updatesAll
	}
	if i := is.Infrastructure; i != nil && i.ParametersRef != nil &&
		l.given[snapshot.Key{Kind: string(i.ParametersRef.Kind), Namespace: after.Namespace, Name: i.ParametersRef.Name}] {
		return updatesIfOutdated
	}
	if !same(was, is) || is.AllowedListeners != nil && l.changesKind("ListenerSet") {
		return updatesPorts
	}
	return noUpdate
}

func (l *laying) changesKind(kind string) bool {
	for _, keys := range []map[snapshot.Key]bool{l.given, l.gone} {
		for key := range keys {
			if key.Kind == kind {
				return true
			}
		}
	}
	return false
}

// redeployGateways adds the Deployments and Services that istiod updates to the files. Completion creates those of new Gateways.
func (l *laying) redeployGateways(overrides snapshot.Overrides) {
	updates, others := l.gatewayUpdates()
	if len(updates) == 0 {
		return
	}
	preview := l.input()
	preview.Objects = append(preview.Objects, others...)
	for i := range preview.Objects {
		preview.Objects[i].Obj = preview.Objects[i].Obj.DeepCopyObject()
	}
	allRunning := &complete.Around{Running: func(_, _, _ string) int { return math.MaxInt }}
	complete.Apply(preview, complete.Options{Overrides: overrides, Around: allRunning})
	for _, o := range preview.Objects {
		update := updates[keyOf(o)]
		if service, ok := o.Obj.(*corev1.Service); ok {
			service.Spec.ClusterIP, service.Spec.ClusterIPs = "", nil
			if update == updatesPorts {
				o.Obj = withPorts(snapshot.Find(l.base.Services, keyOf(o)), service.Spec.Ports)
			}
		}
		if update == updatesAll || update != noUpdate && (!l.isCurrent(o) || l.isResized(o)) {
			l.addGenerated(o)
		}
	}
	for _, gap := range preview.Gaps {
		if gap.Object.Kind == snapshot.GatewayKind || gap.Object.Kind == "ConfigMap" {
			l.gaps = append(l.gaps, gap)
		}
	}
}

// withPorts returns a gateway's Service with other ports. Existing ports keep their targets, which a ConfigMap might have patched.
func withPorts(row *snapshot.Config[*corev1.ServiceSpec], ports []corev1.ServicePort) *corev1.Service {
	service := restoreService(row)
	service.Spec.Ports = ports
	for i := range ports {
		if j := slices.IndexFunc(row.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == ports[i].Port }); j >= 0 {
			ports[i].TargetPort = row.Spec.Ports[j].TargetPort
		}
	}
	return service
}

// isResized reports whether a gateway's Deployment gets another replica count or memory limit.
func (l *laying) isResized(generated load.Object) bool {
	d, ok := generated.Obj.(*appsv1.Deployment)
	if !ok {
		return false
	}
	live, limits := l.workload(keyOf(generated)), snapshot.TemplateOf(&d.Spec.Template).ProxyLimits
	hasLimits := limits != nil && limits.Memory != 0 && live.Template != nil && live.Template.ProxyLimits != nil
	return d.Spec.Replicas != nil && int(*d.Spec.Replicas) != live.Replicas || hasLimits && limits.Memory != live.Template.ProxyLimits.Memory
}

// inheritGatewayAddress keeps the status of a Gateway whose Service stays the same.
func inheritGatewayAddress(g *gatewayv1.Gateway, before *snapshot.Routing) {
	spec, _ := before.Spec.(*gatewayv1.GatewaySpec)
	sameService := spec.GatewayClassName == g.Spec.GatewayClassName && before.Annotations[nameOverride] == g.Annotations[nameOverride] &&
		equality.Semantic.DeepEqual(spec.Addresses, g.Spec.Addresses)
	if sameService && before.Address != "" && len(g.Status.Addresses) == 0 {
		g.Status.Addresses = []gatewayv1.GatewayStatusAddress{{Value: before.Address}}
	}
}
