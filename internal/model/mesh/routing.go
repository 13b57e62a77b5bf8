package mesh

import (
	"cmp"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// routing adds what istiod makes of the Gateway API and of Ingresses to the lists
// of what people wrote, each in its order. It returns what comes to nothing.
func (v *View) routing(snap *snapshot.Snapshot, g *gaps) []result.Idle {
	in := v.routingInput(snap)
	if len(in.Objects) == 0 {
		return nil
	}
	in.Flags.EastWest = v.SharesGlobalServices()
	made := gatewayapi.Translate(in)
	v.dropForeignGateways(snap, made)
	for i := range made.Gateways {
		v.Gateways = append(v.Gateways, &made.Gateways[i])
	}
	slices.SortStableFunc(v.Gateways, func(a, b *snapshot.Config[*networking.Gateway]) int { return byCreation(&a.Meta, &b.Meta) })
	for i := range made.DestinationRules {
		v.DestinationRules = append(v.DestinationRules, &made.DestinationRules[i])
	}
	v.sortDestinationRules()
	for i := range made.VirtualServices {
		vs := v.resolved(&made.VirtualServices[i].Config)
		for j, origin := range made.VirtualServices[i].Origins {
			vs.setOrigin(j, origin)
		}
		v.VirtualServices = append(v.VirtualServices, vs)
	}
	slices.SortStableFunc(v.VirtualServices, func(a, b *VirtualService) int { return byCreation(a.Meta, b.Meta) })
	for _, gap := range made.Gaps {
		g.add(gap)
	}
	v.notePoolGateways(snap, made.PoolGateways, g)
	return made.Idle
}

// setOrigin notes what an http route is of.
func (vs *VirtualService) setOrigin(route int, from gatewayapi.Origin) {
	if vs.Origins == nil {
		vs.Origins = map[int]gatewayapi.Origin{}
	}
	vs.Origins[route] = from
}

func (v *View) routingInput(snap *snapshot.Snapshot) *gatewayapi.Input {
	in := &gatewayapi.Input{
		Namespaces: v.Namespaces, CRDs: snap.CRDs, Only: snap.Partial, Revision: v.Revision, Domain: v.Domain, Flags: v.Flags.GatewayAPI, Behaviours: v.Behaviours.GatewayAPI,
		InvalidCABundles: snap.InvalidCABundles,
		Ingress: gatewayapi.IngressSettings{
			Mode: v.Config.GetIngressControllerMode(), Class: v.Config.GetIngressClass(), Selector: v.Config.GetIngressSelector(),
			Service: v.Config.GetIngressService(), Namespace: v.Flags.IngressNamespace,
		},
	}
	in.Pool = func(namespace, name string) gatewayapi.PoolPresence { return v.poolPresence(snap, namespace, name) }
	_, isAlphaKnown := snap.Overrides.Env["PILOT_ENABLE_ALPHA_GATEWAY_API"]
	mayEnableAlpha := in.Flags.Alpha || v.Istiod == nil && !isAlphaKnown
	in.Flags.XBackends = mayEnableAlpha && v.Behaviours.GatewayAPI.XBackends
	if v.VersionAssumed { // the real version might read the older API group
		in.Behaviours.AlphaInference = true
	}
	for i := range snap.Routing {
		if o := &snap.Routing[i]; o.Namespace == "" || v.Selected(o.Namespace) {
			in.Objects = append(in.Objects, o)
		}
	}
	in.Service = finder(snap.Services, v, func(o *snapshot.Config[*corev1.ServiceSpec]) *snapshot.Meta { return &o.Meta })
	in.Entry = finder(snap.ServiceEntries, v, func(o *snapshot.ServiceEntry) *snapshot.Meta { return &o.Meta })
	return in
}

// finder finds the object of a sorted list that istiod sees; nil: there is none.
func finder[T any](list []T, v *View, meta func(*T) *snapshot.Meta) func(namespace, name string) *T {
	return func(namespace, name string) *T {
		i, found := slices.BinarySearchFunc(list, name, func(o T, name string) int {
			return cmp.Or(cmp.Compare(meta(&o).Namespace, namespace), cmp.Compare(meta(&o).Name, name))
		})
		if !found || !v.reads(meta(&list[i])) {
			return nil
		}
		return &list[i]
	}
}
