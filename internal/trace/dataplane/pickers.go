package dataplane

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/inference"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Pool is an InferencePool that a gateway routes to. The gateway sends each request to the pool's endpoint picker first (GWA-52).
type Pool struct {
	gatewayapi.Pool
	Route  result.Ref // the first route to the pool
	Picker *Callout   // nil if the input does not name the picker

	gateways []*snapshot.Config[*networking.Gateway]
}

// IsPoolService reports whether istiod generated a Service for an InferencePool. No application calls such a Service by name.
func IsPoolService(svc *snapshot.Meta) bool { return inferencepool.PoolOf(svc.Labels) != "" }

// Pools returns the InferencePools that a proxy routes to.
func (all Callouts) Pools(proxy *mesh.Proxy) (pools []*Pool) {
	if all[proxy.View] == nil || proxy.Kind != mesh.RouterProxy {
		return nil
	}
	selectsProxy := func(gateway *snapshot.Config[*networking.Gateway]) bool {
		_, _, isBound := proxy.Bound(gateway)
		return isBound
	}
	for _, pool := range all[proxy.View].pools {
		if slices.ContainsFunc(pool.gateways, selectsProxy) {
			pools = append(pools, pool)
		}
	}
	return pools
}

func findPools(view *mesh.View) (pools []*Pool) {
	byRef := map[result.Ref]*Pool{}
	for _, vs := range view.VirtualServices {
		for i := range len(vs.Origins) {
			for _, backend := range vs.Origins[i].Pools {
				if byRef[backend.Ref] == nil {
					byRef[backend.Ref] = &Pool{Pool: backend, Route: vs.Origins[i].Object.Ref(), Picker: pickerOf(view, backend)}
					pools = append(pools, byRef[backend.Ref])
				}
				byRef[backend.Ref].addGateways(view, vs)
			}
		}
	}
	return pools
}

func (p *Pool) addGateways(view *mesh.View, vs *mesh.VirtualService) {
	for _, gateway := range view.Gateways {
		if slices.Contains(vs.Spec.GetGateways(), gateway.Namespace+"/"+gateway.Name) && !slices.Contains(p.gateways, gateway) {
			p.gateways = append(p.gateways, gateway)
		}
	}
}

// pickerOf reads the pool's spec, or otherwise the labels of its Service.
func pickerOf(view *mesh.View, pool gatewayapi.Pool) *Callout {
	source := pool.Ref
	var spec inferencepool.Spec
	if written := snapshot.Find(view.Home.Snapshot.Unmodelled, inventory.KeyOf(source)); written != nil {
		source = written.Ref()
		spec, _ = inferencepool.ParseSpec(written.Spec) // an invalid spec leaves the picker unknown
	}
	if svc := view.Service(pool.Host, source.Namespace); svc != nil && !spec.Picker.IsComplete() {
		spec = inferencepool.Spec{Picker: inferencepool.PickerOf(svc.Labels)}
	}
	if !spec.Picker.IsComplete() {
		return nil
	}
	host := view.KubernetesHost(spec.Picker.Name, source.Namespace)
	c := newCallout(envoy.OutboundCluster(spec.Picker.Port, "", host), source, spec.PickerField)
	c.Role = "endpoint picker"
	c.IsPicker = true
	c.scheme = GRPC
	c.Effect = PickerSkipped
	if !spec.Picker.FailsOpen {
		c.Effect = PoolRequestsFail
		failure := calls.Outcome{Fate: Rejected, Status: http.StatusInternalServerError, Cluster: c.Cluster, Details: "ext_proc_error"}
		c.filter = &blockingFilter{name: inference.FilterName, failure: failure}
	}
	return c
}

// isPickerAt reports whether one of Envoy's steps is the filter that calls this picker for the matched route and cluster.
func (c *Callout) isPickerAt(b *calls.Branch, index int) bool {
	route := b.At(calls.Route)
	if route == nil || b.Steps[index].Name != c.filter.name {
		return false
	}
	message, _ := route.Message.(*routev3.Route)
	config := message.GetTypedPerFilterConfig()[c.filter.name]
	for _, weighted := range message.GetRoute().GetWeightedClusters().GetClusters() {
		if weighted.GetName() == b.Outcome.Cluster {
			config = cmp.Or(weighted.GetTypedPerFilterConfig()[c.filter.name], config)
		}
	}
	return bytes.Contains(config.GetValue(), []byte(c.Cluster))
}
