package render

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// collect assembles the result. Rendered resources come last, so they win over stray copies in plain files.
func (r *run) collect(roots []*entry, steps []*step) {
	out, summary := &r.out, &r.out.Summary
	for _, e := range roots {
		if e.isEmpty {
			summary.empty = append(summary.empty, e)
		}
		if e.kind == fileEntry {
			summary.Files++
		}
		if e.kind == fileEntry && !e.selfManaged {
			data, listed := e.withoutControllers()
			out.Files = append(out.Files, File{Name: e.name, Data: data, Err: e.err, Found: !e.named, IsReference: e.isLink && !e.named})
			out.Documents = append(out.Documents, listed...)
		}
	}
	summary.charts, summary.outputs = map[string]*renderedChart{}, map[result.Ref][]source.Document{}
	summary.downloaded, summary.values = map[result.Ref]bool{}, map[string]map[string]any{}
	summary.unusedValues, summary.placeholders = map[string]*step{}, map[string]bool{}
	summary.builds = map[string]*builtKustomization{}
	r.useDeclaredHosts()
	recordBuildInputs(steps)
	summary.recordReleases(steps)
	summary.deployed = r.deployedIDs(steps)
	seen := map[string]bool{}
	isNew := func(values ...any) bool {
		key := source.Digest(values...)
		defer func() { seen[key] = true }()
		return !seen[key]
	}
	for _, s := range steps {
		summary.count(s)
		summary.HookJobs = append(summary.HookJobs, s.hookJobs...)
		s.collectEarlyJobs(summary)
		if s.generatesMesh && s.object.Kind != HelmfileKind {
			summary.Generated = append(summary.Generated, s.controller.Name)
		}
		summary.downloaded[s.key()] = s.downloaded
		s.dependsOnVariables()
		s.recordUnevaluated()
		if s.valuesFiles != nil {
			summary.unusedValues[s.entry.name] = s
		}
		s.recordPlaceholders(summary)
		if !s.failed() {
			summary.outputs[s.key()] = slices.Clone(s.docs)
		}
		s.dropExcludedFailures()
		for i := range s.releases {
			summary.values[s.chartKey(&s.releases[i])] = s.releases[i].Values
		}
		for _, chart := range s.charts {
			summary.charts[chart.key] = chart
		}
		for _, build := range s.builds {
			summary.builds[build.key] = build
		}
		summary.Removed, summary.Patched = append(summary.Removed, s.removed...), append(summary.Patched, s.edits...)
		s.docs = append(s.docs, s.leftovers...)
		s.recordDeployedSet(summary)
		managedBy := s.managedBy()
		for i := range s.docs {
			s.docs[i].Deployer = s.deployer()
			s.docs[i].ManagedBy = managedBy
		}
		summary.Unanalyzed = append(summary.Unanalyzed, s.unanalyzed...)
		out.Documents = append(out.Documents, slices.DeleteFunc(s.docs, isController)...)
		out.Releases = append(out.Releases, slices.DeleteFunc(s.releases, func(r release.Release) bool { return !isNew(r.Object, r.Digest) })...)
		out.Gaps = append(out.Gaps, slices.DeleteFunc(s.gaps, func(g result.Gap) bool { return !isNew(g) })...)
		out.Skipped = append(out.Skipped, s.skipped...)
		for _, note := range s.sourceAssumptions {
			if isNew(note) {
				summary.SourceAssumptions = append(summary.SourceAssumptions, note)
			}
		}
		for _, note := range s.notes {
			note = withoutCredentials(note)
			if isNew(note) {
				summary.Notes = append(summary.Notes, note)
			}
		}
		for _, name := range s.substitution.placeholders {
			if !slices.Contains(summary.Unset, name) {
				summary.Unset = append(summary.Unset, name)
			}
		}
		summary.Deprecations = append(summary.Deprecations, s.deprecations...)
	}
	if len(steps) > 0 && steps[0].Base != nil {
		summary.Removed = append(removedReleases(steps[0].Base.charts, summary.charts), summary.Removed...) // the last edit wins
	}
	if len(summary.Unset) > 0 {
		out.Gaps = append(out.Gaps, placeholderGap(summary.Unset))
	}
}

func (s *Summary) count(done *step) {
	switch kind := done.controller.Kind; {
	case len(done.docs) == 0:
	case kind == "Kustomization":
		s.FluxKustomizations++
	case kind == "Application":
		s.Applications++
	case kind == "" && done.entry.kind == kustomizationEntry:
		s.Kustomizations++
	}
}
