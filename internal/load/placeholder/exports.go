package placeholder

import (
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const exportToAnnotation = "networking.istio.io/exportTo"

// exportDefault is a mesh-wide default for exportTo.
type exportDefault struct {
	namespaces []string
	narrows    bool // by the change; placeholders then follow the default, so that the edit has an effect
}

// exports makes placeholders visible to the routes that name them. If the mesh's default hides a Service from a route
// that works, the Service must have its own exportTo.
type exports struct {
	base, head      *index
	services, rules exportDefault
	toAll           bool // the gateways of the head are unknown
}

func exportsOf(base, head *index) *exports {
	defaultOf := func(get func(*meshconfig.MeshConfig) []string) exportDefault {
		before, after := get(base.control.views[0].Config), get(head.control.views[0].Config)
		return exportDefault{before, !isPublic(after) && (isPublic(before) || !sets.New(after...).HasAll(before...))}
	}
	return &exports{
		base: base, head: head,
		services: defaultOf((*meshconfig.MeshConfig).GetDefaultServiceExportTo),
		rules:    defaultOf((*meshconfig.MeshConfig).GetDefaultDestinationRuleExportTo),
	}
}

// exportsForOverlay is for a base whose head is not known yet. That head might remove any namespace from a default.
func exportsForOverlay(base *index) *exports {
	e := exportsOf(base, base)
	e.toAll = true
	for _, d := range []*exportDefault{&e.services, &e.rules} {
		d.narrows = slices.ContainsFunc(d.namespaces, isName)
	}
	return e
}

func isPublic(exportTo []string) bool { return len(exportTo) == 0 || slices.Contains(exportTo, "*") }

// apply exports the Services and DestinationRules of some assumptions, and returns all of them.
func (e *exports) apply(groups ...[]assumption) []assumption {
	all := slices.Concat(groups...)
	for _, a := range all {
		e.export(a, e.audience)
	}
	return all
}

// applyToServers is like apply, but also exports the Services that only the resources of sidecars name.
func (e *exports) applyToServers(servers []assumption) []assumption {
	audience := func(service snapshot.Key) []string {
		if named := e.audience(service); len(named) > 0 || service.Name == unseen.AnyService {
			return named
		}
		return []string{"*"}
	}
	for _, a := range servers {
		e.export(a, audience)
	}
	return servers
}

func (e *exports) export(a assumption, audience func(snapshot.Key) []string) {
	for _, obj := range a.objects {
		switch o := obj.(type) {
		case *corev1.Service:
			if exportTo := e.services.widened(keyOf(o), audience); exportTo != nil && !e.services.narrows {
				o.Annotations[exportToAnnotation] = strings.Join(exportTo, ",")
			}
		case *networkingv1.DestinationRule:
			if !e.rules.narrows {
				o.Spec.ExportTo = e.rules.widened(serviceKey(o.Namespace, o.Spec.GetHost()), audience)
			}
		}
	}
}

// widened returns the exportTo that reaches the audience of a Service, or nil if the default does.
func (d exportDefault) widened(service snapshot.Key, audienceOf func(snapshot.Key) []string) []string {
	if isPublic(d.namespaces) {
		return nil
	}
	visible := sets.New(d.namespaces...).Delete("~")
	if visible.Has(".") {
		visible.Delete(".").Insert(service.Namespace)
	}
	audience := audienceOf(service)
	switch {
	case visible.HasAll(audience...):
		return nil
	case slices.Contains(audience, "*"):
		return []string{"*"}
	}
	return sets.List(visible.Insert(audience...))
}

// audience returns the namespaces whose proxies can have a route to a Service.
func (e *exports) audience(service snapshot.Key) (namespaces []string) {
	isRouted := false
	for _, x := range []*index{e.base, e.head} {
		for _, r := range x.references {
			if r.service == service && (e.toAll || !x.isOnlyForGateways(r.from)) {
				return []string{"*"}
			}
			isRouted = isRouted || r.service == service
		}
	}
	if !isRouted {
		return nil
	}
	return slices.Concat(e.base.allGatewayNamespaces(), e.head.allGatewayNamespaces())
}

func (x *index) isOnlyForGateways(route result.Ref) bool {
	key := inventory.KeyOf(route)
	hasGateway := slices.ContainsFunc(x.parents, func(p parent) bool { return inventory.KeyOf(p.from) == key })
	return route.Kind == "Ingress" || hasGateway && !x.meshRoutes[key]
}

func (x *index) allGatewayNamespaces() []string {
	namespaces := slices.Clone(x.gatewayNamespaces)
	for _, w := range x.assumedGateways {
		namespaces = append(namespaces, w.namespace)
	}
	for _, p := range x.parents {
		if p.gateway.Kind == snapshot.GatewayKind { // its pods run in the same namespace
			namespaces = append(namespaces, p.gateway.Namespace)
		}
	}
	return namespaces
}

// gaps reports a narrower default if some routes to an assumed Service fail before and after the change, and so cannot show its effect.
func (e *exports) gaps(backends []*backend) []result.Gap {
	for _, b := range backends {
		isAssumed := b.service == nil && !b.isOnlyMirror
		if isAssumed && e.services.narrows && e.services.widened(b.key, e.audience) != nil {
			return []result.Gap{effect.Unknown("default-export", b.route,
				effect.Problem("the change narrows defaultServiceExportTo, which can hide %s from this route.", b.String()).
					Next(supplyService))}
		}
	}
	return nil
}
