package xds

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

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
// If the reasons keep their IDs, it copies only the resources and lists that refer to something that has moved.
type copier struct {
	relocate func(result.Ref) result.Ref
	renumber func(result.ReasonID) result.ReasonID // nil if the reasons keep their IDs
	moves    bool
	copies   map[*result.Resource]*result.Resource
	lists    map[xdslist.Key[*result.Resource]][]*result.Resource
	parts    map[xdslist.PartsKey]*result.Resource // the first resource with the relocated parts
	moved    map[*result.Part]*result.Part
	segments xdslist.Segments[*result.Resource, []*result.Resource]
}

func newCopier(relocate func(result.Ref) result.Ref) *copier {
	c := &copier{
		relocate: relocate, moves: relocate != nil, copies: map[*result.Resource]*result.Resource{},
		lists: map[xdslist.Key[*result.Resource]][]*result.Resource{}, parts: map[xdslist.PartsKey]*result.Resource{},
		moved: map[*result.Part]*result.Part{},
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
	if len(old) == 0 || c.renumber == nil && !c.moves {
		return old
	}
	key := xdslist.KeyOf(old)
	if c.lists[key] == nil {
		c.lists[key] = old
		if c.changesAny(old) {
			c.lists[key] = xdslist.Convert(&c.segments, old, c.segment)
		}
	}
	return c.lists[key]
}

func (c *copier) changesAny(old []*result.Resource) bool {
	if c.renumber != nil {
		return true
	}
	for start, copies := range c.segments.Of(old, c.segment) {
		if !slices.Equal(old[start:start+len(copies)], copies) {
			return true
		}
	}
	return false
}

func (c *copier) segment(old []*result.Resource) []*result.Resource {
	copies := make([]*result.Resource, len(old))
	for i, r := range old {
		copies[i] = c.resource(r)
	}
	return copies
}

func (c *copier) resource(old *result.Resource) *result.Resource {
	r := c.copies[old]
	if r != nil {
		return r
	}
	r = c.renumbered(old)
	c.relocateParts(r)
	hasSameParts := xdslist.KeyOfParts(r) == xdslist.KeyOfParts(old) && slices.Equal(r.Overrides, old.Overrides)
	if c.renumber == nil && hasSameParts {
		r = old
	}
	c.copies[old] = r
	return r
}

// renumbered returns a new copy of a resource, which still has the earlier parts.
func (c *copier) renumbered(old *result.Resource) *result.Resource {
	r := new(*old)
	if c.renumber != nil {
		r.Because = slices.Clone(r.Because)
		for i, id := range r.Because {
			r.Because[i] = c.renumber(id)
		}
	}
	return r
}

// relocateParts gives a new resource a copy of its parts if any of them refers to a resource that has moved.
func (c *copier) relocateParts(r *result.Resource) {
	if !c.moves || r.PartCount() == 0 {
		return
	}
	r.Overrides = slices.Clone(r.Overrides)
	for i := range r.Overrides {
		r.Overrides[i].Part = c.sharedPart(r.Overrides[i].Part)
	}
	key := xdslist.KeyOfParts(r)
	if known := c.parts[key]; known != nil {
		r.Parts, r.SharedParts = known.Parts, known.SharedParts
		return
	}
	c.parts[key] = r
	copied := false
	for i, part := range xdslist.Listed(r) {
		if !c.hasMoved(part) {
			continue
		}
		if !copied {
			r.Parts, r.SharedParts = slices.Clone(r.Parts), slices.Clone(r.SharedParts)
			copied = true
		}
		if r.SharedParts == nil {
			r.Parts[i].By = c.relocate(part.By)
		} else {
			r.SharedParts[i] = c.sharedPart(part)
		}
	}
}

func (c *copier) hasMoved(part *result.Part) bool {
	return part.By.Kind != "" && c.relocate(part.By) != part.By
}

// sharedPart returns a part, or its one copy if it refers to a resource that has moved.
func (c *copier) sharedPart(part *result.Part) *result.Part {
	if !c.hasMoved(part) {
		return part
	}
	if c.moved[part] == nil {
		c.moved[part] = new(*part)
		c.moved[part].By = c.relocate(part.By)
	}
	return c.moved[part]
}
