package change

import (
	"slices"
	"sort"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// proxyConfig is the predicted configuration of one proxy. It is the zero value if the proxy does not exist.
type proxyConfig struct{ *audit.ProxyResources }

func (p proxyConfig) exists() bool { return p.ProxyResources != nil }

// resourceEffect is what one input does to the xDS resource, virtual host or filter chain of a change.
type resourceEffect struct {
	isSameKind bool // both the input and the change add it, remove it or modify it
	differs    bool
	bytes      int64
}

func effectOn(c *result.Change, without, with proxyConfig) resourceEffect {
	before, after := without.find(c.Type, c.Resource, c.Part), with.find(c.Type, c.Resource, c.Part)
	effect := resourceEffect{bytes: after.bytes - before.bytes}
	effect.differs = !before.equals(after, c)
	switch c.Kind {
	case result.Lost:
		effect.isSameKind = after.count(c) < before.count(c)
	case result.Gained:
		effect.isSameKind = after.count(c) > before.count(c)
	case result.Moved:
		targetBefore, targetAfter := without.find(c.Type, c.To, c.ToPart), with.find(c.Type, c.To, c.ToPart)
		effect.isSameKind = after.count(c) < before.count(c) || targetAfter.count(c) > targetBefore.count(c)
		effect.differs = effect.differs || !targetBefore.equals(targetAfter, c)
		effect.bytes += targetAfter.bytes - targetBefore.bytes
	case result.Changed, result.ResizedOnly:
		effect.isSameKind = effect.differs && before.count(c) > 0 && after.count(c) > 0
	}
	return effect
}

// configItem has either the xDS resources or the parts with one name. A name can occur more than once.
type configItem struct {
	resources []*result.Resource
	parts     []*result.Part
	bytes     int64
}

// find returns an entire resource if part is nil.
func (p proxyConfig) find(xdsType, name string, part *string) (item configItem) {
	resources := xdslist.FindAll(*p.Own.Of(xdsType), name)
	if !slices.Contains(*p.Without.Of(xdsType), name) {
		resources = append(slices.Clip(resources), xdslist.FindAll(*p.Shared.Of(xdsType), name)...)
	}
	for _, r := range resources {
		if part == nil {
			item.resources = append(item.resources, r)
			item.bytes += p.sizeOf(xdsType, r)
		} else {
			item.parts = append(item.parts, partsNamed(xdsType, r, *part)...)
		}
	}
	for _, found := range item.parts {
		item.bytes += found.Bytes
	}
	return item
}

func (p proxyConfig) sizeOf(xdsType string, r *result.Resource) int64 {
	for _, resized := range *p.Resized.Of(xdsType) {
		if resized.Name == r.Name {
			return resized.Bytes
		}
	}
	return r.Bytes
}

func partsNamed(xdsType string, r *result.Resource, name string) (parts []*result.Part) {
	first, end := 0, r.PartCount()
	if xdsType == "rds" { // unlike filter chains, virtual hosts are sorted by name
		first = sort.Search(end, func(i int) bool { return r.PartAt(i).Name >= name })
		end = sort.Search(end, func(i int) bool { return r.PartAt(i).Name > name })
	}
	for i := first; i < end; i++ {
		if part := r.PartAt(i); xdslist.PartKey(part) == name {
			parts = append(parts, part)
		}
	}
	return parts
}

// count returns the number of items. If the change adds the first endpoints or removes the last ones, an item needs endpoints.
func (item configItem) count(c *result.Change) int {
	n := len(item.resources) + len(item.parts)
	if (c.Kind == result.Lost || c.Kind == result.Gained) && slices.Contains(c.Fields, "endpoints") {
		for _, r := range item.resources {
			if r.Endpoints == 0 {
				n--
			}
		}
	}
	return n
}

func (item configItem) equals(other configItem, c *result.Change) bool {
	if slices.Contains(c.Fields, "bytes") {
		return item.bytes == other.bytes
	}
	// The parts of a modified listener or route configuration have their own changes.
	omitsParts := c.Kind == result.Changed && len(c.Before)+len(c.After) == 0
	isSameResource := func(x, y *result.Resource) bool {
		return x == y || x.Digest == y.Digest && (omitsParts || xdslist.EqualParts(x, y, xdslist.SameContent))
	}
	return slices.EqualFunc(item.resources, other.resources, isSameResource) &&
		slices.EqualFunc(item.parts, other.parts, xdslist.SameContent)
}
