package render

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/release"
)

// unevaluatedInput affects a real deployment but not the rendered result, so a comparison cannot see its effect.
type unevaluatedInput struct {
	digest string
	file   string // set if the input is a values file
	text   string // the message if only one revision has this digest
}

func (s *step) dependsOn(text string, values ...any) {
	s.unevaluated = append(s.unevaluated, unevaluatedInput{digest: source.Digest(values...), text: text})
}

// dependsOnValues records Helm values that the analysis cannot use. The description is a noun phrase.
func (s *step) dependsOnValues(description string, content ...any) {
	s.dependsOn("The effect of the change is unknown, because it involves "+description+". "+
		"To check it, render the release with its real values in both revisions, and compare the output.", content...)
}

const sourceChanged = "The GitOps source repository or revision changed, " +
	"but mesh-audit does not fetch the new repository or revision. Both the old and the new manifests were read from the local repository."

// dependsOnRevision treats the usual names of the default branch as equal.
func (s *step) dependsOnRevision(url, revision string) {
	if isDefaultBranch(revision) {
		revision = ""
	}
	s.dependsOn(sourceChanged, normalizeGitURL(url), revision)
}

func isDefaultBranch(revision string) bool {
	return slices.Contains([]string{"", "HEAD", "main", "master"}, revision)
}

// compareUnevaluated makes the result incomplete if such inputs differ from every version of the step in the base revision.
func (s *step) compareUnevaluated(summary *Summary) {
	s.dependsOn("The cluster that this resource deploys to has changed. Use --destination to compare the resources of one cluster.",
		s.destination)
	key := s.key()
	key.Source = result.Source{} // the controller can move to another file
	summary.unevaluated[key] = append(summary.unevaluated[key], s.unevaluated)
	if s.Base == nil || s.Base.unevaluated[key] == nil || !s.affectsMesh() {
		return
	}
	content := func(input unevaluatedInput) string { return input.digest }
	var differences [][]unevaluatedInput
	for _, before := range s.Base.unevaluated[key] {
		added, removed := effect.Unmatched(s.unevaluated, before, content), effect.Unmatched(before, s.unevaluated, content)
		differences = append(differences, slices.Concat(added, removed))
	}
	changed := slices.MinFunc(differences, func(a, b []unevaluatedInput) int { return len(a) - len(b) })
	for _, input := range slices.Concat(changed, s.unverified) {
		if input.file != "" {
			s.blockUntilTrials(input.file, input.text)
		} else {
			s.block(s.object, input.text)
		}
	}
}

// block reports a part of the change whose effect is unknown.
func (s *step) block(object result.Ref, text string) {
	gap := effect.Unknown(object, "%s", withoutCredentials(text))
	gap.All = true
	s.gaps = append(s.gaps, gap)
}

// affectsMesh is false for an unrendered release other than Istio's, whose changes are detected by its digest.
func (s *step) affectsMesh() bool {
	return slices.ContainsFunc(s.docs, func(d source.Document) bool { return isController(d) || s.Analyzed(d.Group, d.Kind) }) ||
		slices.ContainsFunc(s.charts, func(c *renderedChart) bool { return len(c.disabled) > 0 }) ||
		slices.ContainsFunc(s.releases, func(r release.Release) bool { return r.OmitsRoutes || r.MayBeIstio() })
}
