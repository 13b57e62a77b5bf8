package placeholder

import (
	"path"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Moves returns the resources that a change removes from the input, but that might still be deployed. It also returns
// a blocking gap for each place that they might have moved to.
func Moves(base, head *load.Result) (objects []load.Object, gaps []result.Gap) {
	sources := newUnreadSources(base.Releases, head.Releases)
	if len(sources)+len(head.Rendering.Adopted) == 0 {
		return nil, nil
	}
	removed := effect.Unmatched(base.Objects, head.Objects, objectKey)
	claim := func(cause result.Ref, explanation, nextStep effect.Wording, mayHave func(load.Object) bool) {
		moved := slices.DeleteFunc(slices.Clone(removed), func(o load.Object) bool { return !mayHave(o) })
		if len(moved) == 0 {
			return
		}
		first := refOf(moved[0])
		name := first.Kind + " " + path.Join(first.Namespace, first.Name)
		const problem = "requests fail without resources that are no longer in the input "
		message := effect.Problem(problem+"(%s)", name)
		if len(moved) > 1 {
			message = effect.Problem(problem+"(%s and %d more)", name, len(moved)-1)
		}
		gap := effect.Unknown("resources-moved", cause, message.Explain("%s", explanation).Next("%s", nextStep))
		var keys []any
		for _, o := range moved {
			ref := refOf(o)
			keys = append(keys, ref.Kind, ref.Namespace, ref.Name)
		}
		objects, removed = append(objects, moved...), slices.DeleteFunc(removed, mayHave)
		gaps = append(gaps, effect.Bind(gap, keys...))
	}
	for _, r := range sources {
		explanation := effect.Wording("They might have moved to this " + noun(&r) + ", which was not rendered.")
		claim(r.Object, explanation, remedy(&r), func(o load.Object) bool {
			ref := refOf(o)
			inNamespace := r.Namespace == "" || slices.Contains(r.Namespaces(), ref.Namespace) || ref.Kind == "Namespace" && ref.Name == r.Namespace
			return inNamespace && (r.Chart == "" || namedAfter(ref.Name, &r)) || base.Rendering.Produces(r.Object, ref)
		})
	}
	for _, a := range head.Rendering.Adopted {
		claim(result.Ref{Kind: "File", Name: a.Path, Source: result.Source{File: a.Path}},
			"The change starts to deploy this path, and nothing shows where it was deployed before.",
			"Check that these resources never ran here.",
			func(o load.Object) bool { return isFrom(a, base, o) })
	}
	return objects, gaps
}

// newUnreadSources returns the unavailable charts that a change adds, and the other unread sources that it adds or edits.
func newUnreadSources(base, head []release.Release) []release.Release {
	return slices.DeleteFunc(effect.Unmatched(head, base, versionOf), func(r release.Release) bool {
		if r.Rendered || r.Partial || r.ControlPlane || r.Gap.Kind == result.Unread {
			return true
		}
		return noun(&r) != "source" && (r.Repository == "" || slices.ContainsFunc(base, func(old release.Release) bool {
			return !old.Rendered && old.Namespace == r.Namespace && old.Name == r.Name && old.Chart == r.Chart
		}))
	})
}

// PlaceAdopted corrects the namespace of the base's manifests that have none, if the change starts to deploy them
// through Flux or Argo CD. The default namespace was only a guess, and the controller removes nothing from it.
func PlaceAdopted(base, head *load.Result) {
	if len(head.Rendering.Adopted) == 0 {
		return
	}
	added := effect.Unmatched(head.Objects, base.Objects, objectKey)
	for _, o := range effect.Unmatched(base.Objects, head.Objects, objectKey) {
		key := objectKey(o)
		i := slices.IndexFunc(added, func(now load.Object) bool {
			return now.Source.File == o.Source.File && objectKey(now).Kind == key.Kind && objectKey(now).Name == key.Name
		})
		if meta, ok := o.Obj.(metav1.Object); ok && i >= 0 && o.NoNamespace &&
			slices.ContainsFunc(head.Rendering.Adopted, func(a render.Adopted) bool { return isFrom(a, base, o) }) {
			meta.SetNamespace(objectKey(added[i]).Namespace)
		}
	}
}

func isFrom(a render.Adopted, base *load.Result, o load.Object) bool {
	return o.Source.File == a.Path || base.Rendering.Produces(result.Ref{Name: a.Path}, refOf(o))
}

func objectKey(o load.Object) snapshot.Key { return keyOf(o.Obj) }

// refOf has the kind as the manifest spells it.
func refOf(o load.Object) result.Ref {
	key := keyOf(o.Obj)
	return result.Ref{Kind: o.Obj.GetObjectKind().GroupVersionKind().Kind, Namespace: key.Namespace, Name: key.Name}
}
