package render

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// ErrValuesWithoutChart is the error for values files that would have no effect.
var ErrValuesWithoutChart = errors.New("--values applies to a Helm chart, but none was specified with -f")

// claim is a set of ways in which a path is referenced.
type claim uint8

const (
	readByBuild      claim = 1 << iota // by a kustomization or chart
	readByController                   // through Flux or Argo CD
	withheld                           // with everything below it, the path is deployed only where something reads it
	// withheldExceptApps is withheld for the directory of an Application. Other Applications can be stored below it.
	withheldExceptApps
	compared // it is not rendered, but an Unanalyzed part covers its content
	// clusterRoot marks a directory that is deployed on its own, so withholding a directory above it has no effect on it.
	clusterRoot
	readByGenerator // such as an Argo CD plugin, which mesh-audit does not run

	read = readByBuild | readByController
)

// claims are indexed by source.Path.Key.
type claims map[string]claim

func (c *claims) add(key string, how claim) {
	if *c == nil {
		*c = claims{}
	}
	(*c)[key] |= how
}

func (c *claims) merge(other claims) {
	for key, how := range other {
		c.add(key, how)
	}
}

// include reports whether an entry is referenced, so that it must not be read on its own.
func (c claims) include(e *entry) bool {
	if e.named || len(c) == 0 {
		return c[e.key]&readByController != 0
	}
	for key := e.key; key != slashpath.Dir(key); key = slashpath.Dir(key) {
		if c[key]&withheld != 0 || c[key]&withheldExceptApps != 0 && !slices.ContainsFunc(e.controllers, isArgo) {
			return true
		}
		if c[key]&clusterRoot != 0 {
			break
		}
	}
	return c[e.key]&read != 0
}

// discover returns the roots: the entries that no other entry deploys.
func (r *run) discover(ctx context.Context) ([]*entry, error) {
	r.candidates.addFiles(r.entries)
	all := claims{}
	r.out.Summary.referenced = all // charts without a release come late, and see what the earlier entries use
	var explored []*entry
	isRoot := map[*entry]bool{}
	order := r.explorationOrder()
	for i, e := range order {
		if ctx.Err() != nil || all.include(e) || r.isOrphan(e) {
			continue
		}
		isRoot[e] = true
		if e.kind == fileEntry && len(e.controllers) == 0 {
			continue
		}
		if err := r.renderAhead(ctx, order[i:], all); err != nil {
			return nil, err
		}
		r.explore(ctx, e)
		for _, earlier := range explored {
			isRoot[earlier] = isRoot[earlier] && !e.claims.include(earlier)
		}
		explored = append(explored, e)
		all.merge(e.claims)
		r.skipVariants(e, order[i+1:], &all)
	}
	if r.survey != nil {
		err := r.surveyIncludedOverlays(ctx, isRoot)
		if err != nil {
			return nil, err
		}
	}
	var roots []*entry
	r.out.Summary.entries = map[string]bool{}
	for _, e := range r.entries {
		isRoot[e] = isRoot[e] && (r.Base != nil || !slices.Contains(r.Trial.undeployed, e.key))
		r.out.Summary.entries[e.key] = isRoot[e]
		switch {
		case isRoot[e]:
			roots = append(roots, e)
		case all[e.key]&read != 0:
		case e.besideKustomization:
			r.skip(e.name, Unused)
		default:
			r.skip(e.name, NotDeployed)
		}
	}
	otherSideMayHaveChart := r.MayBeMissing && (r.Base == nil || len(r.Base.charts) > 0)
	if len(r.Values) > 0 && !otherSideMayHaveChart && !slices.ContainsFunc(roots, func(e *entry) bool { return e.kind == chartEntry }) {
		return nil, ErrValuesWithoutChart
	}
	return roots, cmp.Or(r.placeCharts(ctx, roots), ctx.Err())
}

// explorationOrder puts likely roots first, which avoids rendering the entries that they deploy twice.
// It omits Kustomize components and the files next to a kustomization, which have no meaning on their own.
func (r *run) explorationOrder() []*entry {
	included, components := map[string]bool{}, claims{}
	for _, e := range r.entries {
		if e.kind != kustomizationEntry {
			continue
		}
		paths, isComponent := kustomize.Includes(e.path)
		for _, at := range paths {
			included[at.Key()] = true
		}
		if isComponent {
			components.add(e.path.Key(), withheld)
		}
	}
	rank := func(e *entry) int {
		switch {
		case e.kind == fileEntry && len(e.controllers) == 0:
			return 5
		case included[e.path.Key()]:
			return 4
		case e.kind == chartEntry && !e.named && !declaresControllers(e.path):
			return 3
		case e.named || !clusterDirectory(e.path).IsZero():
			return 0
		case e.kind == kustomizationEntry:
			return 2
		}
		return 1
	}
	var order []*entry
	for _, e := range r.entries {
		if e.named || !e.besideKustomization && !components.include(e) {
			order, e.rank = append(order, e), rank(e)
		}
	}
	slices.SortStableFunc(order, func(a, b *entry) int {
		return cmp.Or(a.rank-b.rank, strings.Count(a.key, "/")-strings.Count(b.key, "/"))
	})
	return order
}

// isOrphan reports an entry whose last reference the change removed, which deletes its resources.
func (r *run) isOrphan(e *entry) bool {
	return r.Base != nil && !e.named && e.path != e.top && !r.Base.entries[e.key] && r.Base.referenced.include(e)
}

// declaresControllers reports a chart that bootstraps other releases, such as an Argo CD "app of apps".
func declaresControllers(chart source.Path) bool {
	return len(templatesMatching(chart, controllerKind)) > 0
}

var controllerKind = textscan.MustCompile(`(?m)^kind: *(Application|ApplicationSet|HelmRelease|Kustomization)\s`)

// renderAhead renders the first entry. In parallel, it renders those that follow and will probably be needed.
func (r *run) renderAhead(ctx context.Context, next []*entry, referenced claims) error {
	if next[0].own != nil || next[0].kind == fileEntry {
		return nil
	}
	batch := next[:min(len(next), 2*maxParallel)]
	errs := make([]error, len(batch))
	inParallel(len(batch), func(i int) {
		e := batch[i]
		if i == 0 || e.own == nil && e.rank == next[0].rank && (e.named || e.kind == kustomizationEntry) && !referenced.include(e) {
			errs[i] = r.renderEntry(ctx, e)
		}
	})
	return cmp.Or(errs...)
}

// explore finds the paths that an entry refers to, directly or through its controllers.
func (r *run) explore(ctx context.Context, e *entry) {
	if e.own != nil {
		e.claims.merge(e.own.claims)
		r.released.add(e.own)
		r.candidates.add(e, e.own.docs)
	}
	seeds := r.seeds(e)
	deploysEntry, deployed := map[*step]bool{}, map[result.Source]*step{}
	for _, s := range r.follow(ctx, seeds, &r.candidates) {
		e.claims.merge(s.claims)
		if dir := s.enclosedCluster(); !dir.IsZero() {
			e.claims.add(dir.Key(), clusterRoot)
		}
		r.released.add(s)
		deploysEntry[s.seed()] = deploysEntry[s.seed()] || s.claims[e.key]&read != 0
		if s.parent != nil {
			deployed[s.controller.Source] = s
		}
	}
	if first := slices.IndexFunc(seeds, func(s *step) bool { return deploysEntry[s] }); first >= 0 {
		// The other controllers are reached through that one, with its patches and values.
		manager := e.controllers[first]
		e.controllers = slices.DeleteFunc(e.controllers, func(d source.Document) bool { return d.ID != manager.ID && deployed[d.Source] != nil })
		e.selfManaged = true
	}
}
