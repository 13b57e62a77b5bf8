package render

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/release"
	"github.com/mesh-audit/mesh-audit/internal/render/source"
)

// unevaluatedInput affects a real deployment but not the rendered result, so a comparison cannot see its effect.
// The value is the message for a change.
type unevaluatedInput string

const (
	sourceRevision unevaluatedInput = "The GitOps source repository or revision changed, " +
		"but mesh-audit does not fetch the new repository or revision. Both the old and the new manifests were read from the local repository."
	destinationCluster unevaluatedInput = "The cluster that this resource deploys to has changed. " +
		"Use --destination to compare the resources of one cluster."
	unavailableValues unevaluatedInput = "The change modifies Helm values that are encrypted or missing from the input, " +
		"so its effect cannot be analyzed."
)

type unevaluatedDigests map[unevaluatedInput]string

func (s *step) dependsOn(input unevaluatedInput, values ...any) {
	if s.unevaluated == nil {
		s.unevaluated = unevaluatedDigests{}
	}
	s.unevaluated[input] = source.Digest(s.unevaluated[input], values)
}

// dependsOnRevision treats the usual names of the default branch as equal.
func (s *step) dependsOnRevision(url, revision string) {
	if isDefaultBranch(revision) {
		revision = ""
	}
	s.dependsOn(sourceRevision, normalizeGitURL(url), revision)
}

func isDefaultBranch(revision string) bool {
	return slices.Contains([]string{"", "HEAD", "main", "master"}, revision)
}

// compareUnevaluated makes the result incomplete if such an input differs from every version in the base revision.
func (s *step) compareUnevaluated(summary *Summary) {
	s.dependsOn(destinationCluster, s.destination)
	key := s.key()
	key.Source = result.Source{} // the controller can move to another file
	summary.unevaluated[key] = append(summary.unevaluated[key], s.unevaluated)
	summary.valuesFiles[key] = s.valuesFiles
	if s.Base == nil || s.Base.unevaluated[key] == nil || !s.affectsMesh() {
		return
	}
	s.compareValuesFiles(s.Base.valuesFiles[key])
	for _, text := range s.unverified {
		s.block(text)
	}
	for _, input := range []unevaluatedInput{sourceRevision, destinationCluster, unavailableValues} {
		if !slices.ContainsFunc(s.Base.unevaluated[key], func(base unevaluatedDigests) bool { return base[input] == s.unevaluated[input] }) {
			s.block(string(input))
		}
	}
}

// block reports a part of the change whose effect is unknown.
func (s *step) block(text string) {
	s.gaps = append(s.gaps, result.Gap{
		Kind: result.Unmodelled, Object: s.object, All: true, Blocks: result.BlocksRequests, Text: withoutCredentials(text),
	})
}

// affectsMesh is false for an unrendered release other than Istio's, whose changes are detected by its digest.
func (s *step) affectsMesh() bool {
	return slices.ContainsFunc(s.docs, func(d source.Document) bool { return isController(d) || s.Analyzed(d.Group, d.Kind) }) ||
		slices.ContainsFunc(s.charts, func(c *renderedChart) bool { return len(c.disabled) > 0 }) ||
		slices.ContainsFunc(s.releases, func(r release.Release) bool { return strings.Contains(r.Repository+r.Chart+r.Name, "istio") })
}
