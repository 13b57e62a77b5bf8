package render

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// minUmbrella is the number of kustomizations that an umbrella includes.
const minUmbrella = 20

// umbrella is a kustomization that installs a whole mesh from a catalog of components and their variants.
// Building every variant can take much longer than the analysis, and is needless once the run can only end
// with a list of environments.
type umbrella struct {
	*part
	size    int
	settled bool
	skipped []*entry
}

// countIncluded returns the number of kustomizations in a build, without running it.
func countIncluded(dir source.Path, seen map[string]bool) int {
	if seen[dir.Key()] || !dir.IsDir() {
		return 0
	}
	seen[dir.Key()] = true
	paths, _ := kustomize.Includes(dir)
	count := 1
	for _, at := range paths {
		count += countIncluded(at, seen)
	}
	return count
}

// skipVariants is called after an entry was explored. It withholds the later entries that can be neither an environment nor part of one.
func (r *run) skipVariants(explored *entry, later []*entry, referenced *claims) {
	u := &r.umbrella
	if u.settled || explored.kind != kustomizationEntry || explored.named || len(explored.controllers) > 0 {
		return
	}
	if u.part == nil {
		p := r.newInventory([]*entry{explored}, []*step{explored.own}).parts[0]
		if !p.hasWeight(weightGateway) || !p.hasWeight(weightControlPlane) || p.isSample() {
			return
		}
		if u.size = countIncluded(p.path, map[string]bool{}); u.size >= minUmbrella {
			u.part = p
		}
	}
	// A controller that is explored later could deploy the entries, which would end their conflict.
	if u.part == nil || slices.ContainsFunc(later, func(e *entry) bool { return len(e.controllers) > 0 && !isTestPath(e.path) }) {
		return
	}
	if r.survey == nil && (explored == u.entry || explored.claims.include(u.entry) ||
		r.newInventory([]*entry{u.entry, explored}, []*step{u.own, explored.own}).ofEntries == nil) {
		return
	}
	u.settled = true
	g := newGroup(u.part)
	for _, e := range later {
		if p := newPart(e); (p.isSample() || g.passedOver(p)) && !e.named && !referenced.include(e) &&
			2*countIncluded(e.path, map[string]bool{}) < u.size {
			referenced.add(e.key, withheld)
			u.skipped = append(u.skipped, e)
		}
	}
}
