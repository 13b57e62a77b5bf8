package placeholder

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// foreignResources returns the Gateways of controllers other than Istio, and the routes that attach only to those.
func (x *index) foreignResources() map[snapshot.Key]bool {
	flags, controllers := x.control.views[0].Flags.GatewayAPI, map[string]string{}
	for _, o := range x.files.Objects {
		if class, ok := o.Obj.(*gatewayv1.GatewayClass); ok {
			controllers[class.Name] = string(class.Spec.ControllerName)
		}
	}
	foreign, foreignNames := map[snapshot.Key]bool{}, map[string]bool{}
	for _, o := range x.files.Objects {
		if g, ok := o.Obj.(*gatewayv1.Gateway); ok {
			class := string(g.Spec.GatewayClassName)
			controller := cmp.Or(controllers[class], flags.BuiltIn(class), class)
			if controller != flags.Controller && !strings.Contains(controller, "istio") && !snapshot.Nearly(controller, flags.DefaultClass) {
				foreign[keyOf(g)], foreignNames[g.Name] = true, true
			}
		}
	}
	served := map[snapshot.Key]bool{}
	for _, p := range x.parents {
		route := inventory.KeyOf(p.from)
		isForeign := foreign[p.gateway] || p.gateway.Kind == snapshot.GatewayKind && !x.defined[p.gateway] && foreignNames[p.gateway.Name]
		served[route] = served[route] || !isForeign || x.meshRoutes[route]
		foreign[route] = !served[route]
	}
	return foreign
}

// OtherControllerLabel marks the pods of an assumed Gateway API Gateway that might not be Istio's.
const OtherControllerLabel = "mesh-audit/gateway-controller-unknown"

// suggestsOtherController reports whether the NetworkPolicies of an existing or new route admit an address range or some gateway,
// but not the pods that istiod would deploy. Other controllers use a cloud load balancer, or run proxies in their own namespace.
func (f *fit) suggestsOtherController() bool {
	seen := sets.New[destination]()
	for _, e := range []*evidence{f.before(), f.after()} {
		for _, route := range f.routesIn(e) {
			for _, to := range route.destinations {
				if !seen.Has(to) && f.admitsOnlyOtherGateways(e.backendPort(to)) {
					return true
				}
				seen.Insert(to)
			}
		}
	}
	return false
}

func (f *fit) admitsOnlyOtherGateways(port backendPort) bool {
	selected := f.admittedPeers(port.network, port.number).admitted.filter(func(id identity) bool { return len(id) > 0 })
	admitsOthers := slices.ContainsFunc(selected, identity.isNamedLikeGateway) || slices.ContainsFunc(port.network, (*guard).hasAddressRange)
	return admitsOthers && len(f.intersect(identities{f.known}, selected)) == 0
}

// dropForeignRoutes removes the routes that Istio serves in neither revision, so that they and their backends cannot block
// a comparison. It reports whether there were any.
func dropForeignRoutes(before, after *index) bool {
	old, current := before.foreignResources(), after.foreignResources()
	isForeign := func(key snapshot.Key) bool {
		return (old[key] || current[key]) && (old[key] || !before.defined[key]) && (current[key] || !after.defined[key])
	}
	versions := map[snapshot.Key][2]any{}
	for side, x := range []*index{before, after} {
		x.files.Objects = slices.DeleteFunc(x.files.Objects, func(o load.Object) bool {
			key := keyOf(o.Obj)
			if !isForeign(key) || key.Kind == snapshot.GatewayKind { // an Istio route can still refer to the Gateway
				return false
			}
			if route, isHTTP := o.Obj.(*gatewayv1.HTTPRoute); isHTTP {
				for _, host := range route.Spec.Hostnames {
					x.files.Elsewhere = append(x.files.Elsewhere, snapshot.Key{Kind: edge.ForeignRoute, Name: string(host)})
				}
				for i := 0; len(route.Spec.Hostnames) == 0 && i < len(route.Spec.Rules); i++ {
					for _, to := range route.Spec.Rules[i].BackendRefs {
						namespace := cmp.Or(string(ptr.Deref(to.Namespace, "")), route.Namespace)
						x.files.Elsewhere = append(x.files.Elsewhere, snapshot.Key{Kind: edge.ForeignRoute, Namespace: namespace, Name: string(to.Name)})
					}
				}
			}
			both := versions[key]
			both[side] = o.Obj
			versions[key] = both
			return true
		})
		if summary := x.files.Rendering; summary != nil {
			summary.Unanalyzed = slices.DeleteFunc(summary.Unanalyzed, func(part render.Unanalyzed) bool {
				key := inventory.KeyOf(part.Object)
				if key.Kind == "Gateway" && !x.defined[key] {
					key.Kind = snapshot.GatewayKind
				}
				return isForeign(key)
			})
		}
	}
	changed := 0
	for _, both := range versions {
		if !reflect.DeepEqual(both[0], both[1]) {
			changed++
		}
	}
	if changed > 0 {
		after.files.Gaps = append(after.files.Gaps, result.Gap{Kind: result.Assumed,
			Text: fmt.Sprintf("Changed routes that belong to a gateway controller other than Istio were not analyzed: %d.", changed)})
	}
	return len(versions) > 0
}
