package render

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Survey describes the environments of a repository.
type Survey struct {
	Environments []Environment // the largest part of a mesh first
	// Unassigned are the paths with workloads, routes or build errors that belong to no environment.
	Unassigned []string
	// RouteCharts are the charts that have templates of routes, but no release.
	RouteCharts []string
	Installers  []Installer
	// Versions are the Istio versions that scripts and infrastructure code mention.
	Versions []VersionHint
}

// Environment is a selection of a repository that is deployed to one cluster.
type Environment struct {
	Name string
	Choice
	// Variables has a KEY=VALUE placeholder for each ${KEY} in a route that nothing in the repository substitutes.
	Variables []string
}

// FindEnvironments renders the input and divides it into environments, whether or not they are in conflict.
func FindEnvironments(ctx context.Context, o Options) (*Survey, error) {
	o.survey = &Survey{}
	_, err := Run(ctx, o)
	return o.survey, err
}

func (r *run) fillSurvey(roots []*entry, steps []*step) {
	inv, out := r.newInventory(roots, steps), r.survey
	groups := slices.DeleteFunc(inv.groups(), func(g *group) bool { return g.isMinor })
	assigned := map[string]bool{}
	for _, g := range groups {
		name := cmp.Or(g.name, "default")
		if len(groups) == 1 && g.cluster.IsZero() && !isConventional(name) {
			name = "default"
		}
		out.Environments = append(out.Environments, Environment{name, inv.describe(g, len(groups) == 1), inv.unsetVariables(g)})
		for _, p := range g.parts {
			markWithParents(assigned, p.path.Key())
			for key := range p.claims {
				markWithParents(assigned, key)
			}
		}
	}
	unassigned := slices.DeleteFunc(r.umbrella.skipped, func(e *entry) bool { return e.kind == fileEntry && !isMeshManifest.Match(e.text) })
	for _, p := range inv.parts {
		if p.kind == chartEntry && !p.isSample() && len(p.rivals) == 0 && len(templatesMatching(p.path, declaresRoute)) > 0 {
			out.RouteCharts = append(out.RouteCharts, p.name)
		}
		isCovered := func(g *group) bool {
			return g.has(p) || !p.failed && g.covers(p) && !slices.ContainsFunc(p.rivals, g.has)
		}
		if (p.weight > 0 || p.failed) && !slices.ContainsFunc(groups, isCovered) {
			unassigned = append(unassigned, p.entry)
		}
	}
	for _, e := range unassigned {
		at := e.path
		for at != e.top && at.Dir() != e.top && !assigned[at.Dir().Key()] {
			at = at.Dir()
		}
		out.Unassigned = append(out.Unassigned, at.String())
	}
	slices.Sort(out.Unassigned)
	out.Unassigned, out.Versions = slices.Compact(out.Unassigned), r.versionHints()
}

var declaresRoute = regexp.MustCompile(`(?m)^kind: *(VirtualService|[A-Z]+Route)\s`)

var variableReference = regexp.MustCompile(`\$\{([A-Za-z_]\w*)\}`)

func (inv *inventory) unsetVariables(g *group) (assignments []string) {
	names := map[string]bool{}
	for id := range g.weights {
		if !strings.HasSuffix(id.Kind, "Route") && !slices.Contains([]string{"Gateway", "VirtualService", "Ingress", "ServiceEntry"}, id.Kind) {
			continue
		}
		for _, d := range inv.versions[id] {
			if d.doc == nil || !g.has(inv.partOf[d.step.entry]) {
				continue
			}
			for _, match := range variableReference.FindAllStringSubmatch(withoutComments(string(d.doc.Text)), -1) {
				names[match[1]] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		assignments = append(assignments, name+"="+source.Placeholder(name))
	}
	return assignments
}

var commentLine = regexp.MustCompile(`(?m)^[ \t]*(#|//).*$`)

// withoutComments preserves line numbers.
func withoutComments(text string) string { return commentLine.ReplaceAllString(text, "") }
