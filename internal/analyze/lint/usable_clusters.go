package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// usableClusters are the clusters for which leadsSomewhere is true in all of a series of similar scopes.
// Private hosts are not among them, so the set stays the same from one namespace to the next.
type usableClusters struct {
	first    *result.Scope
	kind     string
	usable   map[string]bool // the first scope decides for a missing name
	suspects xdslist.Filter  // selects the parts that lead to other clusters
}

// usableClustersFor adds a scope to the current series, or starts a new one.
func (p *Pass) usableClustersFor(s *result.Scope, kind string) *usableClusters {
	if last := p.lastClusters; last != nil && last.kind == kind {
		clusters, similarClusters := differingNames(last.first.Resources.CDS, s.Resources.CDS)
		endpoints, similarEndpoints := differingNames(last.first.Resources.EDS, s.Resources.EDS)
		if similarClusters && similarEndpoints {
			last.removeUnusable(s, slices.Concat(clusters, endpoints))
			return last
		}
	}
	p.lastClusters = &usableClusters{first: s, kind: kind, usable: map[string]bool{}}
	return p.lastClusters
}

func differingNames(reference, list []*result.Resource) (names []string, isSimilar bool) {
	delta, isSimilar := xdslist.DeltaOf(reference, list, xdslist.NameOf)
	for _, r := range slices.Concat(xdslist.At(reference, delta.Removed), xdslist.At(list, delta.Added)) {
		names = append(names, r.Name)
	}
	return names, isSimilar
}

func (u *usableClusters) removeUnusable(s *result.Scope, names []string) {
	for _, name := range names {
		if leadsSomewhere(s, name) {
			continue
		}
		if u.usable[name] {
			u.suspects = xdslist.Filter{}
		}
		u.usable[name] = false
	}
}

// lacks reports whether an entry of Part.To is an outbound cluster outside the set.
func (u *usableClusters) lacks(destination string) bool {
	name := strings.TrimPrefix(destination, "cluster ")
	if !strings.HasPrefix(name, "outbound") {
		return false
	}
	isUsable, known := u.usable[name]
	if !known {
		isUsable = leadsSomewhere(u.first, name)
		u.usable[name] = isUsable
	}
	return !isUsable
}
