package diff

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// found is a change of one pair of scopes or groups, with what it was seen in.
type found struct {
	result.Change
	base, head *result.Resource // nil: not there
	entry      *entry           // that it was added to; nil: none yet
	like       *found           // the same change in an earlier pair of scopes, if it is known
}

// listChanges are the changes between two lists, for all the scopes that share those lists.
type listChanges struct {
	first    []*found // of the first pair of scopes
	template []found  // made for the second pair
}

// sharedList compares the resources of one type in two scopes. The caller can modify the changes.
func (c *comparer) sharedList(x *pairView, xdsType string) []*found {
	base, head := *x.base.shared(xdsType), *x.head.shared(xdsType)
	key := [2]listID{idOfList(base), idOfList(head)}
	known := c.lists[key]
	if known == nil {
		c.lists[key] = &listChanges{first: c.list(xdsType, base, head)}
		return c.lists[key].first
	}
	if len(known.template) < len(known.first) {
		for i, f := range c.list(xdsType, base, head) {
			f.like = known.first[i]
			known.template = append(known.template, *f)
		}
	}
	copies, out := slices.Clone(known.template), make([]*found, len(known.template))
	for i := range copies {
		out[i] = &copies[i]
	}
	return out
}

// list compares the resources of one type, both sorted by name.
func (c *comparer) list(xdsType string, base, head []*result.Resource) []*found {
	var out []*found
	isSame := func(old, current *result.Resource) bool { return len(c.resource(xdsType, old, current)) == 0 }
	for old, current := range xdslist.ByName(c.similar.Candidates(base, head, xdslist.NameOf, isSame)) {
		if old == nil || current == nil {
			out = append(out, whole(xdsType, old, current))
		} else {
			out = append(out, c.resource(xdsType, old, current)...)
		}
	}
	return out
}

// whole is a resource that only one side has.
func whole(xdsType string, base, head *result.Resource) *found {
	f := &found{base: base, head: head}
	f.Type = xdsType
	if base != nil {
		f.Kind, f.Resource, f.Service, f.Before = result.Lost, base.Name, base.Service, xdslist.PartValues(base)
		f.LeastBytes = -base.Bytes
	} else {
		f.Kind, f.Resource, f.Service, f.After = result.Gained, head.Name, head.Service, xdslist.PartValues(head)
		f.LeastBytes = head.Bytes
	}
	f.MostBytes = f.LeastBytes
	return f
}

// resource compares two resources of one name.
func (c *comparer) resource(xdsType string, base, head *result.Resource) []*found {
	if base == head {
		return nil
	}
	var out []*found
	if base.SharedParts != nil || !xdslist.EqualParts(base, head, unchangedPart) {
		before, after := c.parts.Candidates(base, head, unchangedPart)
		out = changedParts(xdsType, base, head, before, after)
	}
	if len(out) == 0 && base.Digest != 0 && head.Digest != 0 && base.Digest != head.Digest {
		f := &found{base: base, head: head}
		f.Kind, f.Type, f.Resource, f.Service = result.Changed, xdsType, head.Name, cmp.Or(head.Service, base.Service)
		f.Fields = []string{"content"}
		f.LeastBytes = head.Bytes - base.Bytes
		f.MostBytes = f.LeastBytes
		if !divided(xdsType) {
			f.Before, f.After = base.Parts, head.Parts
		}
		out = append(out, f)
	}
	return out
}

// changedParts compares some parts of two resources.
func changedParts(xdsType string, base, head *result.Resource, before, after []*result.Part) []*found {
	var out []*found
	gone, come, altered := unmatched(before, after)
	for _, a := range altered {
		if f := part(xdsType, base, head, a[0], a[1]); f != nil {
			out = append(out, f)
		}
	}
	for _, p := range gone {
		out = append(out, part(xdsType, base, head, p, nil))
	}
	for _, p := range come {
		out = append(out, part(xdsType, base, head, nil, p))
	}
	return out
}

// divided reports whether a resource of the type has parts that come and go.
func divided(xdsType string) bool { return xdsType == "lds" || xdsType == "rds" }

// unmatched pairs the parts of a resource and returns those that are not the
// same: alone on a side, or under the same name with another content.
func unmatched(base, head []*result.Part) (gone, come []*result.Part, altered [][2]*result.Part) {
	for len(base) > 0 && len(head) > 0 && unchangedPart(base[0], head[0]) {
		base, head = base[1:], head[1:]
	}
	// At the end, only parts with a unique key are certain to be paired with each other.
	endsUniquely := func(parts []*result.Part) bool {
		return len(parts) > 1 && xdslist.PartKey(parts[len(parts)-2]) < xdslist.PartKey(parts[len(parts)-1])
	}
	for endsUniquely(base) && endsUniquely(head) {
		if !unchangedPart(base[len(base)-1], head[len(head)-1]) {
			break
		}
		base, head = base[:len(base)-1], head[:len(head)-1]
	}
	taken := make([]bool, len(head))
	byKey := map[string][]int{}
	for j := range head {
		byKey[xdslist.PartKey(head[j])] = append(byKey[xdslist.PartKey(head[j])], j)
	}
	take := func(p *result.Part, same func(*result.Part) bool) *result.Part {
		for _, j := range byKey[xdslist.PartKey(p)] {
			if !taken[j] && same(head[j]) {
				taken[j] = true
				return head[j]
			}
		}
		return nil
	}
	var left []*result.Part
	for _, p := range base {
		if take(p, func(q *result.Part) bool { return unchangedPart(p, q) }) == nil {
			left = append(left, p)
		}
	}
	var rest []*result.Part
	for _, p := range left {
		if q := take(p, func(q *result.Part) bool { return samePart(p, q) }); q != nil {
			altered = append(altered, [2]*result.Part{p, q})
			continue
		}
		rest = append(rest, p)
	}
	for _, p := range rest {
		if q := take(p, func(*result.Part) bool { return true }); q != nil {
			altered = append(altered, [2]*result.Part{p, q})
			continue
		}
		gone = append(gone, p)
	}
	for j := range head {
		if !taken[j] {
			come = append(come, head[j])
		}
	}
	return gone, come, altered
}

// part tells of one part; nil on the side that lacks it.
func part(xdsType string, base, head *result.Resource, before, after *result.Part) *found {
	f := &found{base: base, head: head}
	f.Type, f.Resource, f.Kind = xdsType, head.Name, result.Changed
	var bytes int64
	if before != nil {
		f.Before, bytes = []result.Part{*before}, -before.Bytes
		f.Service = cmp.Or(before.Service, base.Service)
	}
	if after != nil {
		f.After, bytes = []result.Part{*after}, bytes+after.Bytes
		f.Service = cmp.Or(after.Service, head.Service, f.Service)
	}
	if divided(xdsType) {
		name := xdslist.PartKey(cmp.Or(before, after))
		f.Part = &name
	} else {
		bytes = head.Bytes - base.Bytes
	}
	f.LeastBytes, f.MostBytes = bytes, bytes
	switch {
	case after == nil:
		f.Kind = result.Lost
		return f
	case before == nil:
		f.Kind = result.Gained
		return f
	}
	f.Fields = changed(before, after)
	f.Kind = kindOf(f.Fields, before, after)
	if xdsType == "rds" && !slices.Equal(before.Domains, after.Domains) {
		f.LostDomains = missing(before.Domains, head)
		f.GainedDomains = missing(after.Domains, base)
	}
	return f
}

// kindOf judges a part that both sides have: endpoints that all go are lost,
// amounts alone are resized.
func kindOf(fields []string, before, after *result.Part) result.ChangeKind {
	if len(fields) == 1 && fields[0] == "hosts" {
		return result.ResizedOnly
	}
	if len(fields) == 1 && fields[0] == "endpoints" {
		switch {
		case amount(after.Endpoints) == 0:
			return result.Lost
		case amount(before.Endpoints) == 0:
			return result.Gained
		}
		return result.ResizedOnly
	}
	return result.Changed
}

// changed names what differs between two parts of one name.
func changed(before, after *result.Part) []string {
	var out []string
	note := func(name string, different bool) {
		if different {
			out = append(out, name)
		}
	}
	note("domains", !slices.Equal(before.Domains, after.Domains))
	note("to", !slices.Equal(before.To, after.To))
	note("type", before.Type != after.Type)
	note("rule", text(before.Rule) != text(after.Rule))
	note("endpoints", amount(before.Endpoints) != amount(after.Endpoints))
	note("hosts", amount(before.Hosts) != amount(after.Hosts))
	note("content", len(out) == 0)
	return out
}

// missing are the domains that no virtual host of the other side has.
func missing(domains []string, other *result.Resource) []string {
	var out []string
	for _, d := range domains {
		if xdslist.FirstPart(other, func(p *result.Part) bool { return slices.Contains(p.Domains, d) }) == nil {
			out = append(out, d)
		}
	}
	return out
}

func unchangedPart(x, y *result.Part) bool { return x == y || samePart(x, y) && sameContent(x, y) }

// samePart compares the canonical fields (docs: parts).
func samePart(x, y *result.Part) bool {
	return x.Name == y.Name && text(x.Match) == text(y.Match) && (x.Match == nil) == (y.Match == nil) &&
		slices.Equal(x.Domains, y.Domains) && slices.Equal(x.To, y.To) && x.Type == y.Type &&
		text(x.Rule) == text(y.Rule) && amount(x.Endpoints) == amount(y.Endpoints) && amount(x.Hosts) == amount(y.Hosts)
}

// sameContent compares what the canonical fields do not say, as far as it is known.
func sameContent(x, y *result.Part) bool {
	return x.Digest == 0 || y.Digest == 0 || x.Digest == y.Digest
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func amount(n *int) int {
	if n == nil {
		return 0
	}
	return *n
}
