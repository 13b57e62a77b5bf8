package render

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// This file gives the gap of an unrendered template its object, facts and digest. Acceptance files store them, so they cannot change.

// unused describes the edit of a file that is part of a template, and adds its version if the file is deployed.
func (e templateEdit) unused(relevance Relevance, in *chartTemplate, versions partVersions) UnusedFile {
	r := in.release
	cause := in.offCause()
	reason, advice := cause.explain(r)
	out := notRendered(cmp.Or(e.after, e.before).file.String(), relevance, reason, advice, e.after.code())
	gap := &out.Gap
	gap.Object = r.locate(gap.Object)
	if relevance != deployed {
		return out
	}
	gap.Facts = []string{effect.InputRemoved}
	switch {
	case cause == missingValues: // see addMissingValues
		earlier := cmp.Or(e.before, in).release
		gap.Object = earlier.locate(earlier.step.object)
		change := "the edit of "
		if e.after == nil {
			change = "the removal of the resources in "
		}
		*gap = effect.Problem("%s%s was not analyzed, because %s.", change, out.Name, reason).Next("%s", advice).Describe(*gap)
	case e.after.isOff():
		gap.Facts = []string{effect.InputEdited}
		if e.before == nil || !bytes.Equal(e.before.text, e.after.text) {
			versions.add(gap.Object, e.after.textVersion()...)
		} else {
			*gap = effect.Problem("the edit of this template's values was not analyzed, because %s.", reason).Next("%s", advice).Describe(*gap)
		}
		if cause == noValues {
			versions.add(gap.Object, source.Digest(source.Significant(string(e.after.text)), e.after.defaults()))
		}
	default:
		versions.remove(gap.Object, e.before.textVersion()...)
		if cause == noValues {
			versions.remove(gap.Object, e.before.file.Base())
		}
	}
	if cause == untriedValues {
		gap.Code = awaitsTrialsCode
	}
	return out
}

// textVersion returns the digest of the whole text, for the templates whose gaps include it.
func (t *chartTemplate) textVersion() []string {
	if len(t.release.step.valuesFiles) == 0 && !readsCluster.Match(t.text) {
		return nil
	}
	return []string{source.Digest(t.text)}
}

// addMissingValues adds the earlier versions of the changed templates of a release with missing values. Its gaps share one digest.
func (v partVersions) addMissingValues(r releaseEdit) {
	if r.before != nil && (r.after == nil || r.after.hasNameOf(r.before)) {
		v.remove(r.before.locate(r.before.step.object), effect.Unmatched(r.before.offVersions(), r.after.offVersions(), strings.Clone)...)
	}
}

func (r *localRelease) offVersions() (digests []string) {
	for _, t := range r.readTemplates() {
		if !r.missesValues() || t.inDependency || !mentionsTrafficAPI.Match(t.text) || r.step.templateOutput[t.file.String()] != nil {
			continue
		}
		digest := source.Digest(r.Name, r.Namespace)
		if r.step.out.Summary.templateOutput[t.file.String()] == nil && !t.fails() {
			digest = source.Digest(digest, source.Digest(t.text))
		}
		digests = append(digests, digest)
	}
	return digests
}

func (r *localRelease) locate(object result.Ref) result.Ref {
	if relocate := r.step.out.Summary.Relocate; relocate != nil {
		relocate(&object.Source)
	}
	return object
}
