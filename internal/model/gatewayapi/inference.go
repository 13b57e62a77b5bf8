package gatewayapi

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Pool is an InferencePool whose endpoint picker a route calls.
type Pool struct {
	Ref  result.Ref // without a source, because the input can lack the pool
	Host string     // of the Service that istiod generates for the pool

	// PickerHost is empty if the input lacks that Service. The route's destination and picker are then not predicted.
	PickerHost string
	PickerPort int
	FailsOpen  bool
}

// poolService returns the Service that istiod generated for a backend, or nil. The alpha API is not modeled.
func (b *backends) poolService(ref *gw.BackendObjectReference, at owner) *snapshot.Config[*corev1.ServiceSpec] {
	if !b.Flags.Inference || !b.isInferencePool(ref, at) || or(ref.Group, "") != inferencepool.Group {
		return nil
	}
	return b.generatedService(at.namespace, at.name)
}

func (t *translation) generatedService(namespace, pool string) *snapshot.Config[*corev1.ServiceSpec] {
	service := t.Service(namespace, inferencepool.ServiceName(pool))
	if service == nil || len(service.Spec.Ports) == 0 || !inferencepool.PickerOf(service.Labels).IsComplete() {
		return nil
	}
	return service
}

// poolDestination ignores the port of the reference (GWA-54).
func (b *backends) poolDestination(ref *gw.BackendObjectReference, at owner) (*networking.Destination, error) {
	if b.Flags.Inference && b.isInferencePool(ref, at) && strings.Contains(at.name, ".") {
		return nil, fmt.Errorf("backend %s: an InferencePool name cannot contain a dot", at.name)
	}
	to := &networking.Destination{}
	service := b.poolService(ref, at)
	if service == nil {
		return to, nil
	}
	to.Host = b.fullName(service.Name, service.Namespace)
	if b.Behaviours.PoolPorts {
		to.Port = &networking.PortSelector{Number: uint32(service.Spec.Ports[0].Port)}
	}
	return to, nil
}

// unreachedPool notes a backend whose pool has no Service. It fails if the input proves that, and is otherwise a limitation.
func (b *backends) unreachedPool(out *result.Idle, ref *gw.BackendObjectReference, at owner, then string) {
	pool := poolRef(ref, at)
	presence := PoolUnknown
	if pool.Kind == inferencepool.Kind && b.Pool != nil {
		presence = b.Pool(at.namespace, at.name)
	}
	limitation := result.Gap{Kind: result.Unmodelled, Object: out.Object, All: true, Code: "unmodeled-backend", Field: out.Field}
	if presence == PoolUnknown {
		limitation.Text = "requests to " + at.String() + " are not modeled, because the input lacks its generated Service. " +
			"Check that the pool is valid, or use its manifest or a new snapshot"
		if pool.Kind != inferencepool.Kind {
			limitation.Text = "requests to " + at.String() + " are not modeled, because the pool is from the alpha API. Send real requests"
		}
		b.out.Gaps = append(b.out.Gaps, limitation)
		return
	}
	out.Text = "the input has no " + at.String() + ", so " + then
	out.Missing = pool
	b.tellIdle(*out)
	if presence == PoolMaybeElsewhere {
		limitation.Text = "requests to " + at.String() + " are not modeled, because the pool is not in the input. " +
			"Add its manifest, or use --on with a cluster snapshot"
		b.out.Gaps = append(b.out.Gaps, limitation)
	}
}

// PoolPresence is what the input shows about an InferencePool that has no Service.
type PoolPresence int

// The presences of a pool.
const (
	PoolUnknown        PoolPresence = iota // the pool might exist, but its Service is not known
	PoolMaybeElsewhere                     // the input lacks the pool, but something else might deploy it
	PoolAbsent
)

func poolRef(ref *gw.BackendObjectReference, at owner) result.Ref {
	return result.Ref{Kind: at.kind + "." + string(or(ref.Group, "")), Namespace: at.namespace, Name: at.name}
}

// pools returns the pools whose pickers a rule calls. Only an HTTPRoute has any (GWA-52).
// It also returns the pools without a Service, because the gateway needs whatever the input lacks of them.
func (b *backends) pools(refs []gw.HTTPBackendRef) (pools []Pool) {
	if b.kind != httpRoute || !b.Flags.Inference {
		return nil
	}
	live, _ := weights(refs, httpBackend)
	for i, backend := range live {
		ref := &backend.BackendObjectReference
		at := b.target(ref)
		if !b.isInferencePool(ref, at) {
			continue
		}
		pool := Pool{Ref: poolRef(ref, at), Host: b.fullName(inferencepool.ServiceName(at.name), at.namespace)}
		service := b.poolService(ref, at)
		if service != nil {
			picker := inferencepool.PickerOf(service.Labels)
			pool.PickerHost = b.fullName(picker.Name, at.namespace)
			pool.PickerPort = picker.Port
			pool.FailsOpen = picker.FailsOpen
		}
		if service == nil || b.Behaviours.BackendPickers || i == len(live)-1 {
			pools = append(pools, pool)
		}
	}
	return pools
}

// PickerPool returns the pool whose picker is in the route's configuration, or nil. If there are several, it returns the last.
func (o *Origin) PickerPool() *Pool {
	if n := len(o.Pools); n > 0 && o.Pools[n-1].PickerHost != "" {
		return &o.Pools[n-1]
	}
	return nil
}

// assignPickers follows istiod, which finds the pickers of a merged route by the name of its rule (GWA-54).
// Rules with the same name therefore share the last one's pickers or, with BackendPickers, those of each HTTPRoute's last one.
func (t *translation) assignPickers(parts []*httpPart, routes []madeRoute) {
	if !t.Behaviours.MergedPickers {
		parts = parts[:1]
	}
	byName := map[string][]Pool{}
	for _, part := range parts {
		for name, pools := range pickersByRule(part) {
			if t.Behaviours.BackendPickers {
				pools = slices.Concat(byName[name], pools)
			}
			byName[name] = pools
		}
	}
	for i := range routes {
		route := &routes[i]
		withoutService := slices.DeleteFunc(slices.Clone(route.Pools), hasPicker)
		route.Pools = slices.Concat(withoutService, byName[route.GetName()])
	}
}

func pickersByRule(part *httpPart) map[string][]Pool {
	byName := map[string][]Pool{}
	for _, route := range part.routes {
		if slices.ContainsFunc(route.Pools, hasPicker) {
			byName[route.GetName()] = slices.DeleteFunc(slices.Clone(route.Pools), func(pool Pool) bool { return !hasPicker(pool) })
		}
	}
	return byName
}

func hasPicker(pool Pool) bool { return pool.PickerHost != "" }

// notePoolGateways records the parents of a route to a pool, whether or not they accept the route (GWA-55).
func (t *translation) notePoolGateways(namespace string, route *gw.HTTPRouteSpec) {
	if !t.Flags.Inference || !t.Behaviours.StableInference {
		return
	}
	hasService := func(pool inferencepool.Reference) bool { return t.generatedService(pool.Namespace, pool.Name) != nil }
	if !slices.ContainsFunc(inferencepool.ReferencedBy(namespace, route), hasService) {
		return
	}
	for _, parent := range route.ParentRefs {
		t.out.PoolGateways = append(t.out.PoolGateways, string(or(parent.Namespace, gw.Namespace(namespace)))+"/"+string(parent.Name))
	}
}
