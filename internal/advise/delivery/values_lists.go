package delivery

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/analyze/repair"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// A valuePath has keys (string), indexes (int), and an embeddedYAML for each string whose text it enters.
type valuePath []any

type embeddedYAML struct{}

func (p valuePath) with(steps ...any) valuePath { return append(slices.Clip(p), steps...) }

// String returns the path as Helm's --set takes it.
func (p valuePath) String() string {
	var text strings.Builder
	for _, step := range p {
		if index, isIndex := step.(int); isIndex {
			fmt.Fprintf(&text, "[%d]", index)
		} else {
			fmt.Fprintf(&text, ".%v", step)
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}

// outermost returns the path of the first list on the way. Helm replaces that list as a whole.
func (p valuePath) outermost() valuePath {
	if i := slices.IndexFunc(p, func(step any) bool { return reflect.TypeOf(step).Kind() == reflect.Int }); i >= 0 {
		return p[:i]
	}
	return p
}

func (p valuePath) isBelow(other valuePath) bool {
	return len(p) > len(other) && slices.Equal(p[:len(other)], other)
}

// embeddedIn returns the mapping or list in a string, such as an inline patch, or nil.
func embeddedIn(value any) (inner any) {
	if text, _ := value.(string); strings.Contains(text, "\n") {
		_ = kyaml.Unmarshal([]byte(text), &inner) // other text has none
	}
	if _, isText := inner.(string); isText {
		return nil
	}
	return inner
}

// in returns nil if the value lacks the path.
func (p valuePath) in(value any) any {
	for _, step := range p {
		switch step := step.(type) {
		case string:
			fields, _ := value.(map[string]any)
			value = fields[step]
		case int:
			items, _ := value.([]any)
			value = cmp.Or(items[min(step, len(items)):min(step+1, len(items))]...)
		default:
			value = embeddedIn(value)
		}
	}
	return value
}

// update returns a copy of a value in which the path has another value. It creates missing keys, but no items.
func (p valuePath) update(value any, change func(old any) any) any {
	if len(p) == 0 {
		return change(value)
	}
	inner := p[1:].update(p[:1].in(value), change)
	switch step := p[0].(type) {
	case string:
		fields, _ := value.(map[string]any)
		out := map[string]any{}
		maps.Copy(out, fields)
		out[step] = inner
		return out
	case int:
		items, _ := value.([]any)
		if step >= len(items) {
			return value
		}
		return slices.Replace(slices.Clone(items), step, step+1, inner)
	}
	text, _ := value.(string)
	rewritten, _ := yamledit.Rewrite(text, inner) // otherwise, the rendering lacks the edit
	return cmp.Or(rewritten, text)
}

// walk visits a value and all that it contains, in a stable order.
func (p valuePath) walk(value any, visit func(at valuePath, value any)) {
	visit(p, value)
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			p.with(key).walk(value[key], visit)
		}
	case []any:
		for i, item := range value {
			p.with(i).walk(item, visit)
		}
	}
}

// A helmRelease is an installation of a chart, with the deployer that renders it.
type helmRelease struct {
	*render.Installation
	deployer *deployer
	values   map[string]any
}

func releasesOf(d *deployer) (list []*helmRelease) {
	for i := range d.Installations {
		in := &d.Installations[i]
		list = append(list, &helmRelease{in, d, in.Values()})
	}
	return list
}

// An entry is a new item of a list in a release's values.
type entry struct {
	list  valuePath
	value any
}

// addTo returns a copy of some values with the entry. If they lack the list, they get that of the effective values.
// It is idempotent, because several environments can make the same edit of one file.
func (e entry) addTo(values any, effective map[string]any) any {
	if outer := e.list.outermost(); outer.in(values) == nil {
		values = outer.update(values, func(any) any { return runtime.DeepCopyJSONValue(outer.in(effective)) })
	}
	return e.list.update(values, func(old any) any {
		items, _ := old.([]any)
		return appendDistinct(slices.Clip(items), e.value)
	})
}

func appendDistinct(list []any, values ...any) []any {
	for _, value := range values {
		if !slices.ContainsFunc(list, func(other any) bool { return reflect.DeepEqual(other, value) }) {
			list = append(list, value)
		}
	}
	return list
}

// evidence ranks the lists from which a chart might build a resource.
type evidence int

const (
	ownEntries     evidence = iota // the release's resources of that kind name an entry
	otherReleases                  // those of another release name one of its entries
	withoutEntries                 // it is empty in every release
)

// A candidateList has the entries to try in one list, the likeliest first.
type candidateList struct {
	path     valuePath
	evidence evidence
	entries  []any
}

// candidateLists returns the lists that might give a release a grant, the likeliest first.
func (pl *placer) candidateLists(t *task, r *helmRelease, wanted repair.Grant) (lists []*candidateList) {
	byPath, hasEntries := map[string]*candidateList{}, map[string]bool{}
	add := func(path valuePath, rank evidence, entries []any) {
		if byPath[path.String()] == nil {
			byPath[path.String()] = &candidateList{path: path, evidence: rank}
			lists = append(lists, byPath[path.String()])
		}
		list := byPath[path.String()]
		list.entries = appendDistinct(list.entries, entries...)
	}
	all := []*helmRelease{r}
	for _, d := range filter(r.deployer.view.deployers, func(d *deployer) bool { return d != r.deployer && d.Selected }) {
		all = append(all, releasesOf(d)...)
	}
	for _, other := range all {
		samples := pl.samplesOf(other.deployer, wanted)
		valuePath{}.walk(other.values, func(path valuePath, value any) {
			items, _ := value.([]any)
			if len(items) == 0 || other != r && !r.takesListOf(other, path) {
				return
			}
			hasEntries[path.String()] = true
			if entries, isRelated := imitations(items, samples, wanted.Subject); isRelated && other == r {
				add(path, ownEntries, entries)
			} else if isRelated {
				add(path, otherReleases, entries)
			}
		})
	}
	for _, list := range lists {
		if _, isText := cmp.Or(list.entries...).(string); isText { // a chart can accept a longer form that no release uses yet
			list.entries = appendDistinct(list.entries, plainForms(wanted.Subject)...)
		}
	}
	valuePath{}.walk(r.values, func(path valuePath, value any) {
		if _, isList := value.([]any); isList && !hasEntries[path.String()] {
			add(path, withoutEntries, plainForms(wanted.Subject))
		}
	})
	slices.SortStableFunc(lists, func(a, b *candidateList) int {
		return cmp.Or(cmp.Compare(a.evidence, b.evidence), len(b.path)-len(a.path))
	})
	return r.withoutOtherApplications(lists, cmp.Or(t.edits[0].Beside, t.Object.Name))
}

// withoutOtherApplications is for a release with several applications, each with the same lists below its own name.
// It drops a list if one like it is below a part of the name of a workload or resource.
func (r *helmRelease) withoutOtherApplications(lists []*candidateList, name string) []*candidateList {
	isOwn := func(list *candidateList) bool {
		for i, step := range list.path[:len(list.path)-1] {
			label, isKey := step.(string)
			if !isKey {
				label, _ = list.path[:i+1].with("name").in(r.values).(string)
			}
			if label != "" && strings.Contains("-"+name+"-", "-"+label+"-") {
				return true
			}
		}
		return false
	}
	own := filter(lists, isOwn)
	return filter(lists, func(list *candidateList) bool {
		last := len(list.path) - 1
		isAlike := func(other *candidateList) bool {
			return len(other.path) == len(list.path) && other.path[last] == list.path[last]
		}
		return isOwn(list) || !slices.ContainsFunc(own, isAlike)
	})
}

// takesListOf reports whether another release's list can exist in this one. Wrapper charts differ, but have the same top-level key.
func (r *helmRelease) takesListOf(other *helmRelease, path valuePath) bool {
	isNested := len(path.outermost()) < len(path)
	if isNested {
		return path.in(r.values) != nil
	}
	return r.Chart == other.Chart || path[:1].in(r.values) != nil
}

// samplesOf returns the subjects of a deployer's grants that are like a wanted one.
func (pl *placer) samplesOf(d *deployer, wanted repair.Grant) (samples []repair.Subject) {
	objects := filter(pl.objectsOf(d), func(o *object) bool { return o.id.Kind == wanted.Kind })
	for _, g := range pl.grantsOf(objects) {
		hasSameShape := (g.Name == "") == (wanted.Name == "")
		if hasSameShape && !slices.Contains(samples, g.Subject) {
			samples = append(samples, g.Subject)
		}
	}
	return samples
}
