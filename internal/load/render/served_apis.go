package render

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// renderChart renders a release with the served APIs that its templates test for. Passing only those
// keeps an unrelated CustomResourceDefinition from invalidating every cached release.
func (s *step) renderChart(ctx context.Context, in *installation, isUpgrade bool) (*helm.Output, error) {
	out, err := helm.Render(ctx, s.Pool, &in.Request, in.declared)
	s.definedAPIs = append(s.definedAPIs, out.DefinedAPIs...)
	served := slices.DeleteFunc(slices.Clone(out.UnknownAPIs), func(api string) bool { return !s.served[api] })
	if len(served) > 0 {
		in.APIVersions = slices.Concat(in.APIVersions, served)
		out, err = helm.Render(ctx, s.Pool, &in.Request, in.declared)
	}
	s.unknownAPIs = append(s.unknownAPIs, out.UnknownAPIs...)
	if in.IsUpgrade = isUpgrade && out.TestsForUpgrade && err == nil; in.IsUpgrade {
		// An upgrade can fail here only because "lookup" finds none of the release's passwords.
		if upgraded, err := helm.Render(ctx, s.Pool, &in.Request, in.declared); err == nil {
			return upgraded, nil
		}
	}
	return out, err
}

// serveInstalledAPIs renders the steps again whose charts test for an API that the repository installs or uses.
// Which APIs those are is known only after everything was rendered once.
func (r *run) serveInstalledAPIs(ctx context.Context, roots []*entry, steps []*step) []*step {
	if !slices.ContainsFunc(steps, func(s *step) bool { return len(s.unknownAPIs) > 0 }) {
		return steps
	}
	r.served = r.installedAPIs(roots, steps)
	r.out.Summary.served = r.served
	previous := map[*step][]source.Document{}
	var again []*step
	for _, s := range steps {
		if slices.ContainsFunc(s.unknownAPIs, func(api string) bool { return r.served[api] }) {
			again, previous[s] = append(again, s), s.docs
		}
	}
	inParallel(len(again), func(i int) { again[i].renderAgain(ctx) })
	for _, s := range again {
		var added []*step
		for _, doc := range s.docs {
			if isController(doc) && !slices.ContainsFunc(previous[s], func(old source.Document) bool { return old.ID == doc.ID }) {
				added = append(added, r.newStep(s.entry, s, doc))
			}
		}
		if len(added) > 0 {
			steps = append(steps, r.follow(ctx, added, r.deployed)...)
		}
	}
	for _, s := range steps {
		if missing := slices.DeleteFunc(slices.Clone(s.unknownAPIs), irrelevantAPI.MatchString); len(missing) > 0 && !s.failed() {
			s.assume("the chart checks whether some APIs exist. The input neither installs nor uses them, so they are assumed to be missing: %s",
				strings.Join(slices.Compact(slices.Sorted(slices.Values(missing))), ", "))
		}
	}
	return steps
}

// irrelevantAPI matches old or optional parts of Kubernetes, and the APIs that charts use to detect OpenShift or monitoring.
var irrelevantAPI = regexp.MustCompile(`^[^.]*/|^[^/]*(k8s\.io|openshift\.io|coreos\.com)/`)

func (s *step) renderAgain(ctx context.Context) {
	if s.controller.Kind != "" {
		fresh := s.newStep(s.entry, s.parent, s.controller)
		fresh.known = s.known
		*s = *fresh
		s.renderController(ctx)
		return
	}
	e := *s.entry // rendering sets fields that discovery has already adjusted
	if s.renderEntry(ctx, &e) == nil {
		e.own.entry = s.entry
		*s = *e.own
	}
}

var apiVersionLine = regexp.MustCompile(`(?m)^(?:apiVersion: *|\{"apiVersion":)["']?([\w.-]+/v\w+)`)

// installedAPIs includes the base revision's APIs, because removing the last use of an API does not uninstall it.
func (r *run) installedAPIs(roots []*entry, steps []*step) map[string]bool {
	served := map[string]bool{}
	if r.Base != nil {
		maps.Copy(served, r.Base.served)
	}
	add := func(apis ...string) {
		for _, api := range apis {
			served[api] = true
		}
	}
	addDocuments := func(docs []source.Document) {
		for _, doc := range docs {
			add(helm.DefinedAPIs(doc)...)
			if strings.Contains(doc.Group, ".") && !strings.HasSuffix(doc.Group, ".k8s.io") {
				if match := apiVersionLine.FindSubmatch(doc.Text); match != nil {
					add(string(match[1]), string(match[1])+"/"+doc.Kind)
				}
			}
		}
	}
	var groups []string
	for _, s := range steps {
		add(s.definedAPIs...)
		addDocuments(s.docs)
		for _, api := range s.unknownAPIs {
			groups = append(groups, api[:strings.IndexByte(api, '/')])
		}
	}
	groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	for _, e := range roots {
		addDocuments(e.documents(groups...))
	}
	return served
}
