package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// groupView is what a group's proxies get; without a group, what its scope's
// proxies share.
type groupView struct {
	scope *result.Scope
	group *result.Group
}

// pairView is both sides of one comparison.
type pairView struct {
	base, head    groupView
	configCluster string // see side.configCluster
}

func (v groupView) shared(xdsType string) *[]*result.Resource { return v.scope.Resources.Of(xdsType) }

// find returns the resources of the name that the group's proxies get.
func (v groupView) find(xdsType, name string) []*result.Resource {
	var out []*result.Resource
	if v.group != nil {
		out = xdslist.FindAll(*v.group.Resources.Of(xdsType), name)
		if slices.Contains(*v.group.Without.Of(xdsType), name) {
			return out
		}
	}
	return append(slices.Clip(out), xdslist.FindAll(*v.shared(xdsType), name)...)
}

// resized is the bytes that resources of the scope have for the group.
func (v groupView) resized(xdsType string) map[string]int64 {
	out := map[string]int64{}
	for _, r := range *v.group.Resized.Of(xdsType) {
		out[r.Name] = r.Bytes
	}
	return out
}

type typeName struct{ xdsType, name string }

// own is what a pair of groups changes beside its scopes.
type own struct {
	extra []*found // of its own
	kept  []*found // of the scopes'

	compared map[typeName]bool // the resources that extra covers
}

// own takes from the scopes' changes those that hold for the groups too, and
// compares apart what the groups have, or are without, of their own.
func (c *comparer) own(x *pairView, shared []*found, changed map[typeName]bool) own {
	special := map[typeName]bool{}
	for _, v := range []groupView{x.base, x.head} {
		for _, t := range result.Types {
			for _, r := range *v.group.Resources.Of(t) {
				special[typeName{t, r.Name}] = true
			}
			for _, name := range *v.group.Without.Of(t) {
				special[typeName{t, name}] = true
			}
		}
	}
	out := own{compared: special}
	if !slices.ContainsFunc(sorted(special), func(name typeName) bool { _, named := changed[name]; return named }) {
		out.kept, shared = shared, nil // the usual case: all of the scope's changes apply
	}
	for _, f := range shared {
		if special[typeName{f.Type, f.Resource}] || f.To != "" && special[typeName{f.Type, f.To}] {
			special[typeName{f.Type, f.Resource}] = true
			if f.To != "" {
				special[typeName{f.Type, f.To}] = true
			}
		}
	}
	for _, f := range shared {
		if !special[typeName{f.Type, f.Resource}] && !(f.To != "" && special[typeName{f.Type, f.To}]) {
			out.kept = append(out.kept, f)
		}
	}
	for _, key := range sorted(special) {
		out.extra = append(out.extra, c.list(key.xdsType, x.base.find(key.xdsType, key.name), x.head.find(key.xdsType, key.name))...)
	}
	out.extra = c.moves(x, out.extra)
	out.extra = append(out.extra, c.resized(x, special, changed)...)
	return out
}

// resized tells of shared resources that weigh otherwise for the group though
// nothing of them changed for the scope.
func (c *comparer) resized(x *pairView, special, told map[typeName]bool) []*found {
	var out []*found
	for _, t := range result.Types {
		for _, r := range c.resizedResources(x, t) {
			key := typeName{t, r.head.Name}
			if special[key] || told[key] {
				continue
			}
			f := &found{base: r.base, head: r.head}
			f.Kind, f.Type, f.Resource, f.Service = result.ResizedOnly, t, r.head.Name, r.head.Service
			f.Fields = []string{"bytes"}
			f.LeastBytes = r.growth
			f.MostBytes = f.LeastBytes
			out = append(out, f)
		}
	}
	return out
}

// resizedResource is a resource of a scope whose size for a group differs between the sides.
type resizedResource struct {
	base, head *result.Resource
	growth     int64 // in bytes
}

// sizedList identifies a scope's list with the sizes that it has for a group. Most groups of a scope share those sizes.
type sizedList struct {
	resources xdslist.Key[*result.Resource]
	sizes     xdslist.Key[result.Resized]
}

func (c *comparer) resizedResources(x *pairView, xdsType string) []resizedResource {
	base, head := *x.base.shared(xdsType), *x.head.shared(xdsType)
	baseSizes, headSizes := *x.base.group.Resized.Of(xdsType), *x.head.group.Resized.Of(xdsType)
	if len(baseSizes)+len(headSizes) == 0 {
		return nil
	}
	key := [2]sizedList{{xdslist.KeyOf(base), xdslist.KeyOf(baseSizes)}, {xdslist.KeyOf(head), xdslist.KeyOf(headSizes)}}
	resized, known := c.resizedLists[key]
	if known {
		return resized
	}
	same := func(a, b *result.Resource) bool { return a.Bytes == b.Bytes && a.Name == b.Name }
	if !slices.Equal(baseSizes, headSizes) || !slices.EqualFunc(base, head, same) {
		before, after := x.base.resized(xdsType), x.head.resized(xdsType)
		for _, r := range head {
			if old := xdslist.Find(base, r.Name); old != nil && bytesOf(before, old) != bytesOf(after, r) {
				resized = append(resized, resizedResource{old, r, bytesOf(after, r) - bytesOf(before, old)})
			}
		}
	}
	if c.resizedLists == nil {
		c.resizedLists = map[[2]sizedList][]resizedResource{}
	}
	c.resizedLists[key] = resized
	return resized
}

func bytesOf(resized map[string]int64, r *result.Resource) int64 {
	if bytes, ok := resized[r.Name]; ok {
		return bytes
	}
	return r.Bytes
}

func sorted(set map[typeName]bool) []typeName {
	out := make([]typeName, 0, len(set))
	for key := range set {
		out = append(out, key)
	}
	slices.SortFunc(out, func(x, y typeName) int {
		if d := slices.Index(result.Types, x.xdsType) - slices.Index(result.Types, y.xdsType); d != 0 {
			return d
		}
		return strings.Compare(x.name, y.name)
	})
	return out
}

// resourcesOf returns the resources that changes name. The value is false for the target of a move.
func resourcesOf(changes []*found) map[typeName]bool {
	names := make(map[typeName]bool, len(changes))
	for _, f := range changes {
		if target := (typeName{f.Type, f.To}); f.To != "" && !names[target] {
			names[target] = false
		}
		names[typeName{f.Type, f.Resource}] = true
	}
	return names
}
