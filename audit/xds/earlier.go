package xds

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// Earlier is the prediction for a similar mesh, made with the same options. Builders only read it.
type Earlier struct {
	Projections []*Projection
	Reasons     []result.Reason // that the resources of the projections refer to
	// Relocate returns a reference with the resource's current file and line. It is nil if no resource has moved.
	Relocate func(result.Ref) result.Ref
	// SameClusters reports that the meshes differ only in their VirtualServices and AuthorizationPolicies.
	SameClusters bool
	// SameRoutes reports that they differ only in their security policies.
	SameRoutes bool
}

// ReuseOutbound makes the builder copy the outbound resources that cannot differ from an earlier prediction.
func (b *Builder) ReuseOutbound(earlier *Earlier) {
	b.earlier = &reuse{Earlier: earlier, scopes: map[[2]string]earlierScope{}, copier: newCopier(earlier.Relocate)}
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
				b.earlier.scopes[[2]string{first.Namespace, first.Name}] = earlierScope{s, p.reasons}
			}
		}
	}
}

type reuse struct {
	*Earlier
	scopes map[[2]string]earlierScope // by the namespace and name of the first proxy
	copier *copier
}

type earlierScope struct {
	*ScopeResult
	reasons []result.Reason // that the services of the scope refer to
}

// earlierClusters returns nil lists if the scope's clusters and load assignments have to be built.
func (b *Builder) earlierClusters(s *scope.Scope, p *mesh.Proxy) (clusters, endpoints *list) {
	if b.earlier == nil || !b.earlier.SameClusters {
		return nil, nil
	}
	old, found := b.earlier.scopes[[2]string{p.Namespace, p.Name}]
	same := func(x, y *scope.Service) bool { // a route can make a scope import a service, or one of its ports
		why := old.reasons[x.Because]
		why.Object = b.earlier.copier.relocate(why.Object)
		return x.Index == y.Index && x.Host == y.Host && slices.Equal(x.Ports, y.Ports) && why == b.run.Rec.Reasons()[y.Because]
	}
	if !found || !slices.EqualFunc(old.scope.Services, s.Services, same) ||
		s.Kind == mesh.RouterProxy && !slices.EqualFunc(old.scope.Visible, s.Visible, same) {
		return nil, nil
	}
	return b.listOf(s, b.earlier.copier.list(old.Resources.CDS)), b.listOf(s, b.earlier.copier.list(old.Resources.EDS))
}

// earlierRoute returns nil if a sidecar's route configuration has to be built.
func (b *Builder) earlierRoute(p *mesh.Proxy, name string) *result.Resource {
	if b.earlier == nil || !b.earlier.SameRoutes {
		return nil
	}
	old, found := b.earlier.scopes[[2]string{p.Namespace, p.Name}]
	if !found {
		return nil
	}
	i, found := slices.BinarySearchFunc(old.Resources.RDS, name, func(r *result.Resource, name string) int {
		return strings.Compare(r.Name, name)
	})
	if !found {
		return nil
	}
	return b.earlier.copier.resource(old.Resources.RDS[i])
}

// Relocated returns a copy of the projection that refers to the current file and line of each resource.
func (p *Projection) Relocated(relocate func(result.Ref) result.Ref) *Projection {
	c, out := newCopier(relocate), *p
	out.Gaps, out.Scopes = slices.Clone(p.Gaps), make([]*ScopeResult, len(p.Scopes))
	for i := range out.Gaps {
		out.Gaps[i].Object = relocate(out.Gaps[i].Object)
	}
	for i, old := range p.Scopes {
		s := new(*old)
		s.By, s.Resources = relocate(s.By), c.resources(s.Resources)
		s.Groups, s.excluded = slices.Clone(s.Groups), slices.Clone(s.excluded)
		for j, g := range s.Groups {
			s.Groups[j] = new(*g)
			s.Groups[j].Resources = c.resources(g.Resources)
		}
		for j := range s.excluded {
			s.excluded[j].Reason.Object = relocate(s.excluded[j].Reason.Object)
		}
		out.Scopes[i] = s
	}
	return &out
}

// copier copies resources into another prediction. The copies share whatever the originals share.
type copier struct {
	relocate func(result.Ref) result.Ref
	renumber func(result.ReasonID) result.ReasonID // nil if the reasons keep their IDs
	moves    bool
	copies   map[*result.Resource]*result.Resource
	lists    map[sliceKey[*result.Resource]][]*result.Resource
	parts    map[sliceKey[result.Part]][]result.Part
}

type sliceKey[T any] struct {
	first  *T
	length int
}

func newCopier(relocate func(result.Ref) result.Ref) *copier {
	c := &copier{
		relocate: relocate, moves: relocate != nil, copies: map[*result.Resource]*result.Resource{},
		lists: map[sliceKey[*result.Resource]][]*result.Resource{}, parts: map[sliceKey[result.Part]][]result.Part{},
	}
	if !c.moves {
		c.relocate = func(ref result.Ref) result.Ref { return ref }
	}
	return c
}

func (c *copier) resources(all result.Resources) result.Resources {
	for _, xdsType := range result.Types {
		*all.Of(xdsType) = c.list(*all.Of(xdsType))
	}
	return all
}

func (c *copier) list(old []*result.Resource) []*result.Resource {
	if len(old) == 0 {
		return old
	}
	key := sliceKey[*result.Resource]{&old[0], len(old)}
	if c.lists[key] == nil {
		list := make([]*result.Resource, len(old))
		for i, r := range old {
			list[i] = c.resource(r)
		}
		c.lists[key] = list
	}
	return c.lists[key]
}

func (c *copier) resource(old *result.Resource) *result.Resource {
	r := c.copies[old]
	if r != nil {
		return r
	}
	r = new(*old)
	c.copies[old], r.Parts = r, c.relocatedParts(r.Parts)
	if c.renumber != nil {
		r.Because = slices.Clone(r.Because)
		for i, id := range r.Because {
			r.Because[i] = c.renumber(id)
		}
	}
	return r
}

func (c *copier) relocatedParts(old []result.Part) []result.Part {
	if !c.moves || len(old) == 0 {
		return old
	}
	key := sliceKey[result.Part]{&old[0], len(old)}
	parts, known := c.parts[key]
	if known {
		return parts
	}
	parts = old
	for i := range old {
		if by := c.relocate(old[i].By); by != old[i].By {
			if &parts[0] == &old[0] {
				parts = slices.Clone(old)
			}
			parts[i].By = by
		}
	}
	c.parts[key] = parts
	return parts
}
