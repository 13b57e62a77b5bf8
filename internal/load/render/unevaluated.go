package render

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// dependsOn records an input that affects the real deployment but not the rendered result. The message describes a change of it.
func (s *step) dependsOn(message effect.Message, values ...any) {
	s.unevaluated = append(s.unevaluated, Unanalyzed{Digest: source.Digest(values...), Reason: message})
}

// dependsOnValues records Helm values that the analysis cannot use. The description is a noun phrase.
func (s *step) dependsOnValues(description string, content ...any) {
	s.dependsOn(effect.Problem("the effect of the change is unknown, because it involves %s.", description).Next(useRender), content...)
}

// warnIfNew records an input that the analysis omits, but that rarely affects requests.
func (s *step) warnIfNew(text string, value any) {
	s.unanalyzed = append(s.unanalyzed, Unanalyzed{Object: s.object, Digest: source.Digest(text, value), warning: text})
}

// Warnings describes the inputs of warnIfNew that only the head has. A side is nil unless it consists of manifests.
func Warnings(base, head *Summary) (out []result.Warning) {
	if base == nil || head == nil {
		return nil
	}
	seen := map[string]bool{}
	for _, part := range effect.Unmatched(head.Unanalyzed, base.Unanalyzed, func(p Unanalyzed) string { return p.Digest }) {
		if part.warning != "" && !seen[part.Digest] {
			seen[part.Digest], out = true, append(out, result.Warning{Source: part.Object.Source, Text: part.warning})
		}
	}
	return out
}

var sourceChanged = effect.Problem("the GitOps source repository or revision changed, " +
	"but mesh-audit does not fetch the new repository or revision.").
	Explain("Both the old and the new manifests were read from the local repository.").
	Next("Check out both revisions, and compare them with --base and --head.")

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

// recordUnevaluated makes the step the owner of such inputs. The owner omits the file name, because a controller can move.
func (s *step) recordUnevaluated() {
	id, scope := source.Digest(s.object.Kind, s.object.Namespace, s.object.Name), AffectsNothing
	if s.affectsMesh() {
		scope = AffectsProxies
	}
	s.unanalyzed = append(s.unanalyzed, Unanalyzed{Object: s.object, Owner: id, Digest: s.destination, Scope: scope, OnlyNew: true,
		Reason: effect.Problem("the cluster that this resource deploys to has changed.").
			Next("Use --destination to compare the resources of one cluster.")})
	for _, part := range append(s.unevaluated, Unanalyzed{}) {
		part.Object, part.Owner, part.Scope = cmp.Or(part.Object, s.object), id+"/"+s.destination+"/"+part.Owner, scope
		part.Reason = part.Reason.Edit(withoutCredentials)
		s.unanalyzed = append(s.unanalyzed, part)
	}
}

// affectsMesh is false for an unrendered release other than Istio's, whose changes are detected by its digest.
func (s *step) affectsMesh() bool {
	return slices.ContainsFunc(s.docs, func(d source.Document) bool { return isController(d) || s.Analyzed(d.Group, d.Kind) }) ||
		s.valuesFiles != nil && len(s.charts) > 0 && len(templatesMatching(s.entry.path, mentionsTrafficAPI)) > 0 ||
		slices.ContainsFunc(s.releases, func(r release.Release) bool { return r.OmitsRoutes || r.MayBeIstio() })
}
