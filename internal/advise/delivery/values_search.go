package delivery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/repair"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// This file repairs the resources that a chart builds from short lists in its values. It parses no template.
// It adds an entry that is like the others, renders the release, and compares the grants that it gains with those of the edit.

// maxTrials limits the renderings of a release for one missing grant.
const maxTrials = 16

// grantsOf gives each object the namespace in which it is deployed.
func (pl *placer) grantsOf(objects []*object) []repair.Grant {
	var resources []map[string]any
	for _, o := range objects {
		namespace := o.document.Namespace
		if o.deployer != nil {
			namespace = cmp.Or(namespace, o.deployer.view.options.Namespace)
		}
		resources = append(resources, inNamespace(o.value(), namespace))
	}
	return repair.GrantsOf(resources, pl.options.DefaultExportTo)
}

func inNamespace(resource map[string]any, namespace string) map[string]any {
	return valuePath{"metadata", "namespace"}.update(resource, func(any) any { return namespace }).(map[string]any)
}

// gainsBetween is false if the second rendering loses a grant, or has a new resource under a name that is taken.
func (pl *placer) gainsBetween(before, after []*object) (gained []repair.Grant, isAddition bool) {
	repeats := func(objects []*object) int {
		ids := map[source.ID]bool{}
		for _, o := range objects {
			ids[o.document.ID] = true
		}
		return len(objects) - len(ids)
	}
	gained, isAddition = repair.Gains(pl.grantsOf(before), pl.grantsOf(after))
	isInvalid := func(o *object) bool { return o.document.Invalid }
	return gained, isAddition && repeats(after) <= repeats(before) && !slices.ContainsFunc(after, isInvalid)
}

// wantedBy returns the grants that a task adds, or nil if it does more than that.
func (pl *placer) wantedBy(t *task) []repair.Grant {
	first := &t.edits[0]
	var before []map[string]any
	edited := map[string]any{}
	if t.existing != nil {
		before = append(before, inNamespace(t.existing.value(), first.Object.Namespace))
		edited = inNamespace(t.existing.value(), first.Object.Namespace)
	}
	applyEdits(t.edits, edited)
	exportTo := pl.options.DefaultExportTo
	gained, isAddition := repair.Gains(repair.GrantsOf(before, exportTo), repair.GrantsOf([]map[string]any{edited}, exportTo))
	if !isAddition {
		return nil
	}
	if t.existing == nil { // the release can have a resource for those pods already
		gained = filter(gained, func(g repair.Grant) bool { return g.Subject != repair.Subject{} })
	}
	for i := range gained {
		gained[i].Port = cmp.Or(gained[i].Port, first.Port)
	}
	return gained
}

// releaseFor returns the release that renders a task's resource, or the workload of a new one. It can be nil.
func (pl *placer) releaseFor(ctx context.Context, t *task) *helmRelease {
	o := cmp.Or(append([]*object{t.existing}, t.owners...)...)
	if o == nil {
		return nil
	}
	for _, r := range releasesOf(o.deployer) {
		isSame := func(other *object) bool { return other.id.Kind == o.id.Kind && mightRenderAs(other.id.Name, o.id.Name) }
		if objects, _ := pl.renderWith(ctx, r, nil); slices.ContainsFunc(objects, isSame) {
			return r
		}
	}
	return nil
}

// renderWith returns false if the chart rejects the entry, which can be nil.
func (pl *placer) renderWith(ctx context.Context, r *helmRelease, e *entry) (objects []*object, isRendered bool) {
	var values map[string]any
	if e != nil {
		values, _ = e.addTo(nil, r.values).(map[string]any)
	}
	documents, err := r.Render(ctx, pl.Pool, values)
	for _, doc := range documents {
		objects = append(objects, &object{id: doc.ID, document: doc})
	}
	return objects, err == nil
}

// A trial is an entry that gives a release only wanted grants.
type trial struct {
	entry
	gained []repair.Grant
}

func (t trial) covers(wanted repair.Grant) bool {
	return slices.ContainsFunc(t.gained, func(g repair.Grant) bool { return g.Covers(wanted) })
}

// placeEntries adds methods for the tasks of one repair that an entry in a release's values can do.
func (pl *placer) placeEntries(ctx context.Context, tasks []*task) {
	var wanted []repair.Grant
	for _, t := range tasks {
		if t.existing != nil || len(t.owners) > 0 {
			t.wanted = pl.wantedBy(t)
		}
		wanted = append(wanted, t.wanted...)
	}
	found := map[*deployer][]trial{} // one entry can do several tasks
	for _, t := range tasks {
		lacksSubject := func(g repair.Grant) bool { return g.Subject == repair.Subject{} }
		isSpelledOut := len(t.methods) > 0 && t.methods[0].kind == editValue
		if isSpelledOut || len(t.wanted) == 0 || slices.ContainsFunc(t.wanted, lacksSubject) {
			continue
		}
		if r := pl.releaseFor(ctx, t); r != nil {
			found[r.deployer] = pl.findEntries(ctx, t, r, found[r.deployer], wanted)
		}
	}
}

// findEntries returns the known trials of a release, and those that a task adds.
func (pl *placer) findEntries(ctx context.Context, t *task, r *helmRelease, known []trial, allowed []repair.Grant) []trial {
	var entries []entry
	for _, g := range t.wanted {
		i := slices.IndexFunc(known, func(other trial) bool { return other.covers(g) })
		if i < 0 {
			working, likeliest := pl.tryLists(ctx, t, r, g, allowed)
			if len(working) != 1 {
				t.reason, t.isListed = pl.whyNoEntry(r, working, likeliest), likeliest != nil
				return known
			}
			i, known = len(known), append(known, working[0])
		}
		entries = append(entries, known[i].entry)
	}
	t.isListed = true
	var methods []method
	layers := pl.layersFor(r, entries[0].list, t.edits[0].Object.Namespace, describeEntries(entries))
	for _, l := range layers {
		add := func(values any) any {
			for _, e := range entries {
				values = e.addTo(values, r.values)
			}
			return values
		}
		if pl.cannotWrite(t.Change, r.deployer, l.file) == nil {
			rewrite := func(document any) any { return l.root.update(document, add) }
			methods = append(methods, method{kind: addEntries, file: l.file, position: position{document: l.document}, rewrite: rewrite})
		}
	}
	t.deployer, t.entries, t.allowed, t.methods = r.deployer, entries, allowed, append(methods, t.methods...)
	t.reason = fmt.Sprintf("a new entry of %s would not change only this release and environment", pl.describeList(r, entries[0].list))
	if len(layers) == 0 {
		t.reason = fmt.Sprintf("%s comes from a ConfigMap, a parameter or values that other releases share", entries[0].list)
	}
	return known
}

// tryLists returns the first entry of each list that gives a release one grant, and nothing unwanted. likeliest can be nil.
func (pl *placer) tryLists(ctx context.Context, t *task, r *helmRelease, g repair.Grant, allowed []repair.Grant) (
	working []trial, likeliest valuePath,
) {
	before, _ := pl.renderWith(ctx, r, nil) // releaseFor has rendered it
	trials := 0
	for _, list := range pl.candidateLists(t, r, g) {
		if slices.ContainsFunc(working, func(other trial) bool { return other.list.isBelow(list.path) }) {
			continue // a copy of the enclosing item is only a longer form of that entry
		}
		for _, value := range list.entries[:min(len(list.entries), maxTrials-trials)] {
			trials++
			next := trial{entry: entry{list.path, value}}
			after, isRendered := pl.renderWith(ctx, r, &next.entry)
			gained, isAddition := pl.gainsBetween(before, after)
			next.gained = gained
			affectsKind := isRendered && slices.ContainsFunc(gained, func(other repair.Grant) bool { return other.Kind == g.Kind })
			if list.evidence == withoutEntries && !affectsKind {
				break
			}
			if likeliest == nil && affectsKind {
				likeliest = list.path
			}
			if isRendered && isAddition && next.covers(g) && repair.AreAllWanted(gained, allowed) {
				working = append(working, next)
				break
			}
		}
	}
	return working, likeliest
}

func (pl *placer) describeList(r *helmRelease, list valuePath) string {
	return strings.TrimSuffix(list.String()+" in "+pl.valuesSource(r, list).File, " in ")
}

// whyNoEntry returns a clause, or "" if no list seems to have an effect on the resource.
func (pl *placer) whyNoEntry(r *helmRelease, working []trial, likeliest valuePath) string {
	switch {
	case len(working) > 1:
		return fmt.Sprintf("the entry could go into %s or into %s", pl.describeList(r, working[0].list), working[1].list)
	case likeliest != nil:
		return fmt.Sprintf("no entry that was tried in %s adds exactly that access", pl.describeList(r, likeliest))
	}
	return ""
}

// checkEntries requires a rendering to differ only in the wanted grants, and removes those differences.
func (c *comparison) checkEntries(own []*placement, diff difference) {
	if len(own) == 0 {
		return
	}
	isChanged := func(o *object) bool { return diff.before[o.document.ID] != nil || diff.after[o.document.ID] != nil }
	gained, isAddition := c.gainsBetween(filter(c.objectsOf(c.before), isChanged), filter(c.objectsOf(c.after), isChanged))
	for _, p := range own {
		isMissing := func(g repair.Grant) bool { return !trial{gained: gained}.covers(g) }
		if !isAddition || !repair.AreAllWanted(gained, p.allowed) || slices.ContainsFunc(p.wanted, isMissing) {
			c.failures.add("The entry does not have the wanted effect.", p)
		}
	}
	clear(diff.before)
	clear(diff.after)
}

// removeDeclarations allows the values inside a controller's manifest to change. The comparison of that controller shows the effect.
func (c *comparison) removeDeclarations(diff difference) {
	for _, p := range filter(c.placements, (*placement).editsValues) {
		for _, d := range p.deployer.lineage() {
			if d.parent == nil || d.parent.key != c.before.key {
				continue
			}
			for id := range diff.before {
				isSame := id.Kind == d.Manifest.Kind && id.Name == d.Manifest.Name && (id.Namespace == "" || id.Namespace == d.Manifest.Namespace)
				if isSame && diff.after[id] != nil {
					diff.remove(id)
				}
			}
		}
	}
}

func (p *placement) editsValues() bool {
	return p.methods[0].kind == editValue || p.methods[0].kind == addEntries
}

// ValuesOf returns the place in a release's values at which a user changes a resource of a chart, and the likeliest key.
// It returns a zero source if the resource's own file is that place: no other release uses it, and no list seems to affect it.
func (r *Repository) ValuesOf(ctx context.Context, environment string, e repair.Edit) (at result.Source, key string) {
	pl := r.placer
	t := pl.tasksFor(&Repair{Environment: environment}, []repair.Edit{e})[0]
	own := pl.releaseFor(ctx, t)
	if own == nil {
		return at, ""
	}
	wanted := cmp.Or(append(pl.wantedBy(t), repair.Grant{Kind: e.Object.Kind})...)
	var list valuePath
	if lists := pl.candidateLists(t, own, wanted); len(lists) > 0 && lists[0].evidence != withoutEntries {
		list = lists[0].path
	}
	isInEnvironment := func(other *deployer) bool { return other.view == own.deployer.view }
	isShared := t.existing != nil && slices.ContainsFunc(pl.sharers(own.deployer, t.existing.path), isInEnvironment)
	if list == nil && !isShared {
		return at, ""
	}
	at = pl.valuesSource(own, list)
	if c := own.deployer.Controller; at.File == "" && c != nil {
		at = c.Source
	}
	return at, list.String()
}
