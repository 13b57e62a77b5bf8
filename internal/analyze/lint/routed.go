package lint

import (
	"iter"
	"math/big"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// isRoutedIn reports whether the proxies of a namespace have routes of a VirtualService.
func (p *Pass) isRoutedIn(vs *mesh.VirtualService, namespace string) bool {
	namespaces := p.routed()[[2]string{vs.Namespace, vs.Name}]
	bit, hasProxies := p.namespaceBits[namespace]
	return namespaces != nil && hasProxies && namespaces.Bit(bit) == 1
}

// routed has, by namespace and name, the VirtualServices that proxies have routes of, with a bit set of the proxies' namespaces.
func (p *Pass) routed() map[[2]string]*big.Int {
	if p.routes != nil {
		return p.routes
	}
	p.routes = map[[2]string]*big.Int{}
	p.namespaceBits = map[string]int{}
	lists := map[partsKey]*sharedList{}
	for i := range p.Audit.Scopes {
		s := &p.Audit.Scopes[i]
		g := p.groups[s.ID][0]
		bit, known := p.namespaceBits[g.Namespace]
		if !known {
			bit = len(p.namespaceBits)
			p.namespaceBits[g.Namespace] = bit
		}
		own := new(big.Int).SetBit(new(big.Int), bit, 1)
		if g.Kind == result.Waypoint {
			for _, svc := range p.Proxy(g).WaypointServices() {
				for _, vs := range p.waypointRoutes(p.Proxy(g), svc) {
					p.addRouted(vs.Namespace, vs.Name, own)
				}
			}
		}
		for _, r := range p.routingResources(s) {
			key := partsKey{r.Name, xdslist.KeyOfParts(r)}
			if lists[key] == nil {
				lists[key] = &sharedList{resource: r}
			}
			lists[key].namespaces.SetBit(&lists[key].namespaces, bit, 1)
			for _, override := range r.Overrides {
				p.addRoutedPart(r, override.Part, own)
			}
		}
	}
	for _, list := range distinctSegments(lists) {
		for _, part := range xdslist.Listed(list.resource) {
			p.addRoutedPart(list.resource, part, &list.namespaces)
		}
	}
	return p.routes
}

// distinctSegments divides lists of virtual hosts, so that those which many lists share are read only once.
func distinctSegments(lists map[partsKey]*sharedList) (distinct []*sharedList) {
	var segments xdslist.PartSegments[*sharedList]
	for _, list := range lists {
		if list.resource.SharedParts == nil {
			distinct = append(distinct, list)
			continue
		}
		add := func(parts []*result.Part) *sharedList {
			segment := &sharedList{resource: &result.Resource{Name: list.resource.Name, SharedParts: parts}}
			distinct = append(distinct, segment)
			return segment
		}
		for _, segment := range segments.Of(list.resource, add) {
			segment.namespaces.Or(&segment.namespaces, &list.namespaces)
		}
	}
	return distinct
}

// sharedList is a list of parts, with a bit set of the namespaces whose proxies have it.
type sharedList struct {
	resource   *result.Resource
	namespaces big.Int
}

// partsKey identifies the parts of a resource, which scopes can share.
type partsKey struct {
	resource string
	parts    xdslist.PartsKey
}

func (p *Pass) addRoutedPart(r *result.Resource, part *result.Part, namespaces *big.Int) {
	if part.By.Kind != "VirtualService" && len(part.From) == 0 || !p.isConfigured(part, r.Name) {
		return
	}
	if part.By.Kind == "VirtualService" {
		p.addRouted(part.By.Namespace, part.By.Name, namespaces)
	}
	for _, from := range part.From {
		owner, name, _ := strings.Cut(from, "/")
		p.addRouted(owner, name, namespaces)
	}
}

func (p *Pass) addRouted(owner, name string, namespaces *big.Int) {
	key := [2]string{owner, name}
	if p.routes[key] == nil {
		p.routes[key] = new(big.Int)
	}
	p.routes[key].Or(p.routes[key], namespaces)
}

// routingResources returns the route configurations and listeners of a scope that can have a part which some resource defines.
func (p *Pass) routingResources(s *result.Scope) []*result.Resource {
	return append(withDefinedParts(s.Resources.RDS), xdslist.Convert(&p.routingListeners, s.Resources.LDS, withDefinedParts)...)
}

func withDefinedParts(list []*result.Resource) (kept []*result.Resource) {
	isDefined := func(part *result.Part) bool { return part.By.Kind != "" || len(part.From) > 0 }
	for _, r := range list {
		if r.SharedParts != nil || xdslist.FirstPart(r, isDefined) != nil {
			kept = append(kept, r)
		}
	}
	return kept
}

// isConfigured reports whether some resource defines a virtual host or filter chain. Most others are the defaults of a service.
// It is false for a virtual host on a port that its host does not have.
func (p *Pass) isConfigured(part *result.Part, routes string) bool {
	if part.By.Kind == "" && len(part.From) == 0 {
		return false
	}
	known, has := p.onPort(part, routes)
	return has || !known
}

// hasRoutes reports that some proxy has routes of a VirtualService.
func (p *Pass) hasRoutes(vs *mesh.VirtualService) bool {
	return p.routed()[[2]string{vs.Namespace, vs.Name}] != nil
}

// written are the VirtualServices that people wrote, without delegates, each with its view.
func (p *Pass) written() iter.Seq2[*mesh.View, *mesh.VirtualService] {
	return func(yield func(*mesh.View, *mesh.VirtualService) bool) {
		for _, view := range p.Mesh.Views {
			for _, vs := range view.VirtualServices {
				if vs.MadeOf == nil && !yield(view, vs) {
					return
				}
			}
		}
	}
}

// sidecarNear is a sidecar that an object of a namespace may be for: one there, else the
// first of the mesh; nil: there is none.
func sidecarNear(view *mesh.View, namespaces ...string) *mesh.Proxy {
	var first *mesh.Proxy
	for _, p := range view.Proxies {
		if p.Kind != mesh.SidecarProxy {
			continue
		}
		if slices.Contains(namespaces, p.Namespace) {
			return p
		}
		if first == nil {
			first = p
		}
	}
	return first
}

// turnedAway finds the first decision against an object where a proxy's config was made
// for some subjects; nil: there is none. That a port has no such host (RDS-4) is said of
// each port that others have: it counts only if nothing else was decided. To ask makes the config anew, so that large
// meshes are asked a limited number of times: what is left is not judged.
func (p *Pass) turnedAway(at *mesh.Proxy, subjects []string, is func(*result.Reason) bool) *result.Reason {
	if !p.ask(at.View) {
		return nil
	}
	return firstAgainst(p.Ways.Exclusions(at, anyOf(subjects)), is)
}

// anyOf returns a test for some names, in any case.
func anyOf(names []string) func(string) bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[strings.ToLower(name)] = true
	}
	return func(name string) bool { return set[strings.ToLower(name)] }
}

type routingKey struct {
	proxy     *mesh.Proxy
	namespace string
}

// notRoutedAt is like turnedAway for the routes of a VirtualService. One prediction answers for all unused VirtualServices of
// its namespace.
func (p *Pass) notRoutedAt(at *mesh.Proxy, vs *mesh.VirtualService) *result.Reason {
	key := routingKey{at, vs.Namespace}
	if _, known := p.routing[key]; !known {
		if !p.ask(at.View) {
			return nil
		}
		var hosts []string
		for _, other := range at.View.VirtualServices {
			if other.Namespace == vs.Namespace && !p.hasRoutes(other) {
				hosts = append(hosts, other.Spec.GetHosts()...)
			}
		}
		p.routing[key] = sent.NotRouted(at, anyOf(hosts))
	}
	about := anyOf(vs.Spec.GetHosts())
	turned := slices.DeleteFunc(slices.Clone(p.routing[key]), func(e scope.Exclusion) bool { return !about(e.Subject) })
	return firstAgainst(turned, func(r *result.Reason) bool { return r.Object == vs.Ref() })
}

func firstAgainst(turned []scope.Exclusion, is func(*result.Reason) bool) *result.Reason {
	i := slices.IndexFunc(turned, func(e scope.Exclusion) bool { return e.Reason.Rule != "RDS-4" && is(&e.Reason) })
	if i < 0 {
		i = slices.IndexFunc(turned, func(e scope.Exclusion) bool { return is(&e.Reason) })
	}
	if i < 0 {
		return nil
	}
	return &turned[i].Reason
}
