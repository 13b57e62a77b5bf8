package xds

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/edits"
	"github.com/mesh-audit/mesh-audit/internal/xdslist"
)

// Earlier is the prediction for a similar mesh, made with the same options. Builders only read it.
type Earlier struct {
	Projections []*Projection
	Reasons     []result.Reason // that the resources of the projections refer to
	// Relocate returns a reference with the resource's current file and line. It is nil if no resource has moved.
	Relocate func(result.Ref) result.Ref
	// Changed lists the resources that differ between the meshes. Nothing else differs.
	Changed map[snapshot.Key]bool
}

// reusable lists the resources that a change cannot affect, as long as a scope has the same services.
// The routes are those of sidecars, except for the hosts of a changed route.
type reusable struct{ clusters, routes, inbound bool }

var reusableAfter = map[string]reusable{
	"VirtualService":        {clusters: true, routes: true, inbound: true},
	"HTTPRoute":             {clusters: true, routes: true, inbound: true},
	"GRPCRoute":             {clusters: true, routes: true, inbound: true},
	"AuthorizationPolicy":   {clusters: true, routes: true},
	"PeerAuthentication":    {routes: true},
	"RequestAuthentication": {routes: true},
}

// Reuse makes the builder copy the resources that cannot differ from an earlier prediction.
func (b *Builder) Reuse(earlier *Earlier) {
	can := reusable{clusters: true, routes: true, inbound: true}
	for key := range earlier.Changed {
		after := reusableAfter[key.Kind]
		can = reusable{can.clusters && after.clusters, can.routes && after.routes, can.inbound && after.inbound}
	}
	if can == (reusable{}) {
		return
	}
	b.earlier = &reuse{
		Earlier: earlier, reusable: can, copier: newCopier(earlier.Relocate),
		scopes: map[proxyName]earlierScope{}, sameLists: map[[2]sliceKey[*scope.Service]]bool{},
	}
	ids := make([]result.ReasonID, len(earlier.Reasons)) // the builder's ID plus 1; 0 if it has none yet
	b.earlier.copier.renumber = func(id result.ReasonID) result.ReasonID {
		if ids[id] == 0 {
			reason := earlier.Reasons[id]
			reason.Object = b.earlier.copier.relocate(reason.Object)
			ids[id] = b.run.Rec.Included(reason) + 1
		}
		return ids[id] - 1
	}
	for _, p := range earlier.Projections {
		for _, s := range p.Scopes {
			if first := s.Groups[0].Members[0]; !s.hasGaps && first.Kind != mesh.WaypointProxy {
				b.earlier.scopes[nameOf(first)] = earlierScope{s, p}
			}
		}
	}
}

type reuse struct {
	*Earlier
	reusable
	scopes    map[proxyName]earlierScope // by the first proxy
	sameLists map[[2]sliceKey[*scope.Service]]bool
	copier    *copier
}

type proxyName struct{ namespace, name string }

func nameOf(p *mesh.Proxy) proxyName { return proxyName{p.Namespace, p.Name} }

type earlierScope struct {
	*ScopeResult
	projection *Projection
}

// earlierRoutes are a scope's route configurations before a change.
type earlierRoutes struct {
	*ScopeResult
	editedHosts []string
}

// copyEarlier starts a scope with the resources that it can take from the earlier prediction, if there is one.
func (b *Builder) copyEarlier(members *scopeMembers) {
	s, e := members.scope, b.earlier
	sh := &shared{common: b.common(s, members.proxies[0])}
	members.shared, members.inbound = sh, make([]*result.Resources, len(members.proxies))
	if e == nil {
		return
	}
	old, found := e.scopes[nameOf(members.proxies[0])]
	if !found || !b.sameServices(old, old.scope.Services, s.Services) || !b.sameServices(old, old.scope.Visible, s.Visible) {
		return
	}
	if e.clusters && sh.common.clusters == nil {
		sh.common.clusters, sh.common.endpoints = b.listOf(s, e.copier.list(old.Resources.CDS)), b.listOf(s, e.copier.list(old.Resources.EDS))
	}
	if hosts, known := editedHosts(old.scope, s, e.Changed); e.routes && known {
		sh.earlier = &earlierRoutes{old.ScopeResult, hosts}
	}
	// An extension configuration is inbound only if no outbound listener uses it.
	if e.inbound && !old.projection.hasGaps && len(old.Resources.ECDS) == 0 {
		e.copyInbound(members, old.Groups)
	}
}

func (e *reuse) copyInbound(members *scopeMembers, groups []*GroupResult) {
	byFirstMember := make(map[proxyName]*GroupResult, len(groups))
	for _, g := range groups {
		byFirstMember[nameOf(g.Members[0])] = g
	}
	for i, p := range members.proxies {
		if g := byFirstMember[nameOf(p)]; g != nil && members.replicaOf[i] == p && len(g.Resources.ECDS) == 0 {
			members.inbound[i] = new(e.copier.resources(g.Resources))
		}
	}
}

// sameServices compares the services of two scopes. A route can make a scope import a service, or one of its ports.
func (b *Builder) sameServices(old earlierScope, before, after []*scope.Service) bool {
	key := [2]sliceKey[*scope.Service]{keyOf(before), keyOf(after)}
	same, known := b.earlier.sameLists[key]
	if !known {
		reasons := b.run.Rec.Reasons()
		same = slices.EqualFunc(before, after, func(x, y *scope.Service) bool {
			why := old.projection.reasons[x.Because]
			why.Object = b.earlier.copier.relocate(why.Object)
			return x.Index == y.Index && x.Host == y.Host && slices.Equal(x.Ports, y.Ports) && why == reasons[y.Because]
		})
		b.earlier.sameLists[key] = same
	}
	return same
}

// editedHosts returns the hosts of the changed VirtualServices that either scope imports. It returns false if other hosts can
// have other routes, or if the reasons for a route configuration can differ.
func editedHosts(before, after *scope.Scope, changed map[snapshot.Key]bool) (hosts []string, known bool) {
	var unchanged [2][]snapshot.Key
	var composed []*mesh.VirtualService // their routes come from other resources
	for side, s := range []*scope.Scope{before, after} {
		for _, listener := range s.Egress {
			for _, vs := range listener.VirtualServices {
				if len(vs.Origins) > 0 {
					composed = append(composed, vs)
				}
				if edits.Concern(vs, changed) {
					hosts = append(hosts, vs.Spec.GetHosts()...)
				} else {
					unchanged[side] = append(unchanged[side], vs.Key())
				}
			}
			unchanged[side] = append(unchanged[side], snapshot.Key{}) // separates the listeners
		}
	}
	for i, host := range hosts {
		hosts[i] = strings.ToLower(host)
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	competes := func(vs *mesh.VirtualService) bool {
		return slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool {
			return slices.ContainsFunc(hosts, func(edited string) bool { return hostname.Overlap(strings.ToLower(host), edited) })
		})
	}
	return hosts, len(hosts) <= maxEditedHosts && slices.Equal(unchanged[0], unchanged[1]) &&
		!slices.ContainsFunc(hosts, hostname.IsWildcard) && !slices.ContainsFunc(composed, competes)
}

// Editing a route configuration compares each of its virtual hosts with each edited host, so many edits cost more than a rebuild.
const maxEditedHosts = 32

// earlierRoute returns nil if a sidecar's route configuration has to be built.
func (b *Builder) earlierRoute(sh *shared, s *scope.Scope, p *mesh.Proxy, name string) *result.Resource {
	old := sh.earlier
	if old == nil || len(old.editedHosts) > 0 && !old.editable[name] {
		return nil
	}
	r := xdslist.Find(old.Resources.RDS, name)
	if r == nil {
		return nil
	}
	if r = b.earlier.copier.resource(r); len(old.editedHosts) > 0 {
		return b.routes.Edit(s, p, r, old.editedHosts, sh.common.routes)
	}
	return r
}
