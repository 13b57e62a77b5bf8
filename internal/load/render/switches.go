package render

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// maxSwitches limits how often a release is rendered again in search of the value that enables it.
const maxSwitches = 12

// renderEnabled renders a release. If the release has no workload, Service, route or policy without its missing values,
// the switch that adds the most of them is assumed to be on, because a declared release is expected to install something.
func (s *step) renderEnabled(ctx context.Context, in *installation, r *release.Release) (*helm.Output, error) {
	best, bestErr := s.renderChart(ctx, in, s.isUpgrade(r))
	if !in.lacksValues || bestErr != nil {
		return best, bestErr
	}
	var candidates []string
	if before := s.baseChart(s.chartKey(r)); before != nil { // with a different assumption, resources would appear to come or go
		candidates = slices.DeleteFunc(slices.Clone(best.Switches), func(name string) bool { return name != before.assumedSwitch })
	} else if meshResources(best.Documents) == 0 {
		candidates = best.Switches[:min(len(best.Switches), maxSwitches)]
	}
	for _, name := range candidates {
		trial := *in
		trial.Values.Merged = switchedOn(name)
		trial.Values.Merge(in.Values.Merged) // the known values still decide
		if out, err := s.renderChart(ctx, &trial, s.isUpgrade(r)); meshResources(out.Documents) > meshResources(best.Documents) {
			best, bestErr, in.assumedSwitch = out, err, name
		}
	}
	if in.assumedSwitch != "" {
		s.assume("the release installs nothing without its missing values, so they are assumed to set %s=true", in.assumedSwitch)
	}
	return best, bestErr
}

// switchedOn returns values that set a path to the string "true", which satisfies both "if" and a comparison with that string.
func switchedOn(path string) map[string]any {
	key, rest, nested := strings.Cut(path, ".")
	if nested {
		return map[string]any{key: switchedOn(rest)}
	}
	return map[string]any{key: "true"}
}

func meshResources(docs []source.Document) (n int) {
	for i := range docs {
		if weightOf(&docs[i]) > 0 && docs[i].Kind != "Namespace" {
			n++
		}
	}
	return n
}

var needsMissingValues = effect.Problem("it renders nothing without the values that are missing from the input.").
	Next("Add the ConfigMap or Secret with those values.")

// noteEmptyRelease records what a release might deploy with its missing values, although it renders nothing without them.
func (s *step) noteEmptyRelease(in *installation, r *release.Release, docs []source.Document) {
	name, isEmptyArchive := r.Name, in.location.IsFile() && len(docs) == 0
	r.MayDeployMore = !slices.ContainsFunc(docs, func(doc source.Document) bool { return doc.Kind == "Service" }) &&
		(isEmptyArchive || len(templatesMatching(in.location, definesBackend)) > 0)
	rendersNothing := !slices.ContainsFunc(docs, func(doc source.Document) bool { return s.Analyzed(doc.Group, doc.Kind) })
	if rendersNothing && (r.MayDeployMore || len(templatesMatching(in.location, mentionsTrafficAPI)) > 0) {
		values, _ := in.Values.Resolve() // the release was rendered with them
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: s.object, Subject: "Release " + name, OnlyExisting: true, Reason: needsMissingValues,
			Digest: source.Digest(name, in.Namespace, effect.SignificantValues(values, false)),
		})
	}
}
