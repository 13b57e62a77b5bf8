package xds

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/route"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Earlier is the prediction for a similar mesh, made with the same options. Builders only read it.
type Earlier struct {
	Projections []*Projection
	Reasons     []result.Reason // that the resources of the projections refer to
	// Relocate returns a reference with the resource's current file and line. It is nil if no resource has moved.
	Relocate func(result.Ref) result.Ref
	// Changed lists the resources that differ between the meshes. Nothing else differs.
	Changed map[snapshot.Key]bool
	// KeepsReasons is set if the caller retains Reasons under their IDs. See ScopeResult.NewResources.
	KeepsReasons bool
}

func (e *Earlier) reusable() edits.Kept {
	can := edits.Clusters | edits.Routes | edits.Inbound
	for key := range e.Changed {
		can &= edits.KeptBy[key.Kind]
	}
	return can
}

// KeepsClusters reports whether builders copy the clusters, which are most of what scopes share.
func (e *Earlier) KeepsClusters() bool { return e.reusable().Has(edits.Clusters) }

// Reuse makes the builder copy the resources that cannot differ from an earlier prediction.
func (b *Builder) Reuse(earlier *Earlier) {
	can := earlier.reusable()
	if can == 0 {
		return
	}
	b.earlier = &reuse{
		Earlier: earlier, can: can, copier: newCopier(earlier.Relocate),
		scopes: map[proxyName]earlierScope{}, sameLists: map[[2]xdslist.Key[*scope.Service]]bool{},
		edits: map[[2]xdslist.Key[*scope.EgressListener]]*route.Edits{}, samePairs: make([][2]*scope.Service, len(b.run.View.Services)),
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
	b.earlier.editsOnlyHTTP = earlier.editsOnlyHTTPRoutes(b.run.View)
	b.earlier.outbound = b.earlier.copier
	if earlier.KeepsReasons {
		b.earlier.outbound = newCopier(earlier.Relocate)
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
	can       edits.Kept
	scopes    map[proxyName]earlierScope // by the first proxy
	sameLists map[[2]xdslist.Key[*scope.Service]]bool
	samePairs [][2]*scope.Service // the last services that were the same, by their Index
	copier    *copier
	outbound  *copier // for outbound clusters, load assignments and listeners
	edits     map[[2]xdslist.Key[*scope.EgressListener]]*route.Edits

	editsOnlyHTTP bool // see editsOnlyHTTPRoutes
}

type proxyName struct{ cluster, namespace, name string }

func nameOf(p *mesh.Proxy) proxyName { return proxyName{p.ClusterName(), p.Namespace, p.Name} }

type earlierScope struct {
	*ScopeResult
	projection *Projection
}

// earlierRoutes are a scope's route configurations before a change.
type earlierRoutes struct {
	*ScopeResult
	edits *route.Edits
}

// copyEarlier starts a scope with the resources that it can take from the earlier prediction, if there is one.
func (b *Builder) copyEarlier(members *scopeMembers) {
	s, e := members.scope, b.earlier
	sh := &shared{common: b.common(s, members.proxies[0]), omitsRoutes: b.listenersOnly}
	members.shared, members.inbound = sh, make([]*result.Resources, len(members.proxies))
	if e == nil {
		return
	}
	old, found := e.scopes[nameOf(members.proxies[0])]
	if !found || !b.sameServices(old, old.scope.Services, s.Services) || !b.sameServices(old, old.scope.Visible, s.Visible) {
		return
	}
	if e.can.Has(edits.Clusters) && sh.common.clusters == nil {
		sh.common.clusters = b.sharedListOf(s, e.outbound.list(old.Resources.CDS))
		sh.common.endpoints = b.sharedListOf(s, e.outbound.list(old.Resources.EDS))
		sh.common.clusters.isKept = e.KeepsReasons
		sh.common.endpoints.isKept = e.KeepsReasons
	}
	b.keepListeners(members, old)
	if edited := e.editsOf(old.scope, s); edited != nil {
		sh.earlier = &earlierRoutes{old.ScopeResult, edited}
	}
	// An extension configuration is inbound only if no outbound listener uses it.
	if e.can.Has(edits.Inbound) && !old.projection.hasGaps && len(old.Resources.ECDS) == 0 {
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
	key := [2]xdslist.Key[*scope.Service]{xdslist.KeyOf(before), xdslist.KeyOf(after)}
	same, known := b.earlier.sameLists[key]
	if !known {
		reasons := b.run.Rec.Reasons()
		same = slices.EqualFunc(before, after, func(x, y *scope.Service) bool {
			pair := [2]*scope.Service{x, y}
			if b.earlier.samePairs[y.Index] == pair {
				return true
			}
			why := old.projection.reasons[x.Because]
			why.Object = b.earlier.copier.relocate(why.Object)
			isSame := x.Index == y.Index && x.Host == y.Host && slices.Equal(x.Ports, y.Ports) && why == reasons[y.Because]
			if isSame {
				b.earlier.samePairs[y.Index] = pair
			}
			return isSame
		})
		b.earlier.sameLists[key] = same
	}
	return same
}

// editsOf calls routeEdits once for all scopes that share their egress listeners.
func (e *reuse) editsOf(before, after *scope.Scope) *route.Edits {
	if own := after.Overrides(); len(own.Services)+len(own.Routes) > 0 || own.Hashing {
		return nil // overriding the common virtual hosts again costs less than comparing all routes
	}
	key := [2]xdslist.Key[*scope.EgressListener]{xdslist.KeyOf(before.Egress), xdslist.KeyOf(after.Egress)}
	if _, known := e.edits[key]; !known && e.can.Has(edits.Routes) {
		e.edits[key] = routeEdits(before, after, e.Changed)
	}
	return e.edits[key]
}

// routeEdits compares the VirtualServices that two scopes import. It returns nil if any host can have other routes.
func routeEdits(before, after *scope.Scope, changed map[snapshot.Key]bool) *route.Edits {
	out := &route.Edits{Hosts: map[string]bool{}}
	var unchanged [2][]snapshot.Key
	var composed []string // the hosts whose routes come from other resources
	for side, s := range []*scope.Scope{before, after} {
		for _, listener := range s.Egress {
			for _, vs := range listener.VirtualServices {
				edited := routespec.ComesFrom(vs, changed)
				if !edited {
					unchanged[side] = append(unchanged[side], vs.Key())
				}
				for _, host := range vs.Spec.GetHosts() {
					if edited {
						out.Hosts[strings.ToLower(host)] = true
					}
					if len(vs.Origins) > 0 {
						composed = append(composed, strings.ToLower(host))
					}
				}
			}
			unchanged[side] = append(unchanged[side], snapshot.Key{}) // separates the listeners
		}
	}
	out.ChangesOrigins = len(out.Hosts) > 0 &&
		slices.ContainsFunc(composed, func(host string) bool { return out.Hosts[host] || hostname.IsWildcard(host) })
	if out.ChangesOrigins {
		for _, host := range composed {
			out.Hosts[host] = true
		}
	}
	if !slices.Equal(unchanged[0], unchanged[1]) || slices.ContainsFunc(slices.Collect(maps.Keys(out.Hosts)), hostname.IsWildcard) {
		return nil
	}
	return out
}

// earlierRoute returns nil if a sidecar's route configuration has to be built.
func (b *Builder) earlierRoute(sh *shared, s *scope.Scope, p *mesh.Proxy, name string) *result.Resource {
	old := sh.earlier
	if old == nil || len(old.edits.Hosts) > 0 && !old.editable[name] {
		return nil
	}
	r := xdslist.Find(old.Resources.RDS, name)
	if r == nil {
		return nil
	}
	if len(old.edits.Hosts) == 0 {
		return b.earlier.copier.resource(r)
	}
	if old.edits.ChangesOrigins { // the reasons are ordered by their first use
		r = new(*r)
		r.Because = nil
	}
	// Usually only the edited virtual hosts have moved. Replacing them first saves a copy of all parts.
	copied := b.earlier.copier.renumbered(r)
	edited := b.routes.Edit(s, p, copied, old.edits, sh.routes)
	if edited == copied {
		return b.earlier.copier.resource(r)
	}
	if edited != nil {
		b.earlier.copier.relocateParts(edited)
	}
	return edited
}
