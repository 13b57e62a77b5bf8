// Package poolservices generates the headless Services that istiod creates for InferencePools (GWA-53).
package poolservices

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// HasPools reports whether a list has an InferencePool of the stable API.
func HasPools(resources []snapshot.Unmodelled) bool {
	return slices.ContainsFunc(resources, func(o snapshot.Unmodelled) bool { return o.Kind == inferencepool.Kind })
}

// Generate returns the Service of each pool that a route of Istio's refers to, whether or not the input already has that Service.
func Generate(r *load.Result, overrides snapshot.Overrides) (services []load.Object) {
	if !HasPools(r.Unmodelled) {
		return nil
	}
	snap := (&load.Result{Objects: slices.DeleteFunc(slices.Clone(r.Objects), isIrrelevant), Unmodelled: r.Unmodelled}).Snapshot()
	snap.Overrides = overrides
	generated := map[inferencepool.Reference]bool{}
	for _, view := range mesh.New(snap).Views {
		routed := routedPools(view, snap)
		for i := range snap.Unmodelled {
			pool := &snap.Unmodelled[i]
			ref := inferencepool.Reference{Namespace: pool.Namespace, Name: pool.Name}
			if pool.Kind != inferencepool.Kind || !routed[ref] || generated[ref] {
				continue
			}
			generated[ref] = true
			if service := serviceFor(pool, &view.Behaviours.GatewayAPI); service != nil {
				services = append(services, load.Object{Obj: service, Source: pool.Source})
			}
		}
	}
	return services
}

func isIrrelevant(o load.Object) bool {
	switch obj := o.Obj.(type) {
	case *gw.HTTPRoute, *gw.Gateway, *gw.GatewayClass:
		return false
	case *appsv1.Deployment:
		return snapshot.DiscoveryContainer(obj) == nil
	}
	return true
}

func routedPools(view *mesh.View, snap *snapshot.Snapshot) map[inferencepool.Reference]bool {
	flags := &view.Flags.GatewayAPI
	if !flags.Enabled || !flags.Inference || !view.Behaviours.GatewayAPI.StableInference {
		return nil
	}
	routed := map[inferencepool.Reference]bool{}
	for i := range snap.Routing {
		route := &snap.Routing[i]
		spec, isHTTP := route.Spec.(*gw.HTTPRouteSpec)
		isIstios := func(parent gw.ParentReference) bool { return !isForeign(snap, flags, route.Namespace, &parent) }
		if !isHTTP || !slices.ContainsFunc(spec.ParentRefs, isIstios) {
			continue
		}
		for _, pool := range inferencepool.ReferencedBy(route.Namespace, spec) {
			routed[pool] = true
		}
	}
	return routed
}

// isForeign reports whether a route's parent is a Gateway of another controller. A Gateway that the input lacks might be Istio's.
func isForeign(snap *snapshot.Snapshot, flags *gatewayapi.Flags, namespace string, parent *gw.ParentReference) bool {
	namespace = string(ptr.Deref(parent.Namespace, gw.Namespace(namespace)))
	key := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(parent.Name)}
	gateway, isKnown := snap.SpecOf(key).(*gw.GatewaySpec)
	if !isKnown || ptr.Deref(parent.Kind, "Gateway") != "Gateway" {
		return false
	}
	name := string(gateway.GatewayClassName)
	if class, isDefined := snap.SpecOf(snapshot.Key{Kind: "GatewayClass", Name: name}).(*gw.GatewayClassSpec); isDefined {
		return !slices.Contains([]string{flags.Controller, flags.BuiltIn(name)}, string(class.ControllerName))
	}
	return flags.BuiltIn(name) == ""
}

// serviceFor returns nil if the API server would reject the pool or its Service.
func serviceFor(pool *snapshot.Unmodelled, behaviors *gatewayapi.Behaviours) *corev1.Service {
	spec, err := inferencepool.ParseSpec(pool.Spec)
	if err != nil || !spec.IsValid() {
		return nil
	}
	service := &corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{
			Name: inferencepool.ServiceName(pool.Name), Namespace: pool.Namespace, Labels: inferencepool.Labels(pool.Name, spec.Picker),
		},
		Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, ClusterIP: corev1.ClusterIPNone, Selector: spec.Selector},
	}
	for i, target := range spec.TargetPorts {
		port := corev1.ServicePort{
			Name: "port" + strconv.Itoa(i), Protocol: corev1.ProtocolTCP,
			Port: inferencepool.FirstPort + int32(i), TargetPort: intstr.FromInt32(target),
		}
		if behaviors.PoolPorts {
			port.Name = "http-" + strconv.Itoa(i)
		}
		if behaviors.PoolAppProtocol && spec.AppProtocol != "" {
			port.AppProtocol = new(spec.AppProtocol)
		}
		service.Spec.Ports = append(service.Spec.Ports, port)
	}
	if load.Refused(service) != "" {
		return nil
	}
	return service
}

// IsOutdated reports whether istiod would update an existing Service to the generated one. It leaves others' Services alone.
func IsOutdated(labels map[string]string, existing *corev1.ServiceSpec, generated *corev1.Service) bool {
	samePort := func(a, b corev1.ServicePort) bool { // the CRD's default for appProtocol is http
		return a.TargetPort == b.TargetPort && cmp.Or(ptr.Deref(a.AppProtocol, ""), "http") == cmp.Or(ptr.Deref(b.AppProtocol, ""), "http")
	}
	sameBackends := maps.Equal(existing.Selector, generated.Spec.Selector) && slices.EqualFunc(existing.Ports, generated.Spec.Ports, samePort)
	samePicker := inferencepool.PickerOf(labels) == inferencepool.PickerOf(generated.Labels)
	return inferencepool.PoolOf(labels) != "" && (!sameBackends || !samePicker)
}
