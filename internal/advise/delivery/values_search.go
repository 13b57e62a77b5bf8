package delivery

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/repair"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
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

// A listSearch is the result of trying the lists of a release for one grant.
type listSearch struct {
	working []trial // the first of each list
	// affectsKind is true if an entry changed a resource of the wanted kind.
	affectsKind bool
	// nearMiss says why an entry that gives the grant cannot be used, as a clause. It can be empty.
	nearMiss string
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
			found := pl.tryLists(ctx, t, r, g, allowed)
			if len(found.working) != 1 {
				t.reason, t.isListed = pl.whyNoEntry(r, found), found.affectsKind
				return known
			}
			i, known = len(known), append(known, found.working[0])
		}
		entries = append(entries, known[i].entry)
	}
	t.isListed = true
	if byList := entriesByList(entries); len(byList) > len(t.edits) { // a report names one list for each edit
		t.reason = fmt.Sprintf("the edit needs entries in both %s and %s", byList[0][0].list, byList[1][0].list)
		return known
	}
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
		t.reason = fmt.Sprintf("%s comes from a ConfigMap, a generator, a parameter or values that other releases share", entries[0].list)
	}
	return known
}

// tryLists looks for the entries that give a release one grant, and nothing unwanted.
func (pl *placer) tryLists(ctx context.Context, t *task, r *helmRelease, g repair.Grant, allowed []repair.Grant) (found listSearch) {
	before, _ := pl.renderWith(ctx, r, nil) // releaseFor has rendered it
	trials := 0
	for _, list := range pl.candidateLists(t, r, g) {
		if slices.ContainsFunc(found.working, func(other trial) bool { return other.list.isBelow(list.path) }) {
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
			found.affectsKind = found.affectsKind || affectsKind
			if !isRendered || !isAddition || !next.covers(g) {
				continue
			}
			if !repair.AreAllWanted(gained, allowed) {
				found.nearMiss = cmp.Or(found.nearMiss, pl.describeSideEffect(t, r, list.path, before, after))
				continue
			}
			if missing := pl.whyIncomplete(ctx, r, next, g.Subject, before); missing != "" {
				found.nearMiss = missing // a shorter form would lack the fields that the others have
			} else {
				found.working = append(found.working, next)
			}
			break
		}
	}
	return found
}

// describeSideEffect names the other resources that an entry changes. It returns "" if there are none.
func (pl *placer) describeSideEffect(t *task, r *helmRelease, list valuePath, before, after []*object) string {
	var others []string
	for _, o := range after {
		isKept := slices.ContainsFunc(before, func(old *object) bool { return bytes.Equal(old.document.Text, o.document.Text) })
		mightBeEdited := o.id.Kind == t.Object.Kind && mightRenderAs(o.id.Name, t.Object.Name)
		if !isKept && t.existing != nil && !mightBeEdited {
			others = append(others, o.id.Kind+" "+o.id.Name)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("an entry in %s would also change %s", pl.describeList(r, list), examples(others))
}

// whyIncomplete returns a clause if only the author can complete an entry, or "".
// A copied field that has no effect on access, such as a ticket or an approver, describes the entry that it was copied from.
func (pl *placer) whyIncomplete(ctx context.Context, r *helmRelease, working trial, wanted repair.Subject, before []*object) string {
	var unused []string
	for _, field := range copiedFields(working.value, wanted) {
		after, isRendered := pl.renderWith(ctx, r, &entry{working.list, field.update(working.value, otherValue)})
		if gained, _ := pl.gainsBetween(before, after); isRendered && slices.Equal(gained, working.gained) {
			unused = lists.AppendNew(unused, field.outermost().String())
		}
	}
	list := pl.describeList(r, working.list)
	if len(unused) > 0 {
		return fmt.Sprintf("the new entry of %s needs its own %s", list, strings.Join(unused, " and "))
	}
	values, _ := working.addTo(nil, r.values).(map[string]any)
	if r.SchemaRejects(ctx, pl.Pool, values) {
		return fmt.Sprintf("the chart's schema rejects the entry %s in %s, which might need more fields", repair.Flow(working.value), list)
	}
	return ""
}

func (pl *placer) describeList(r *helmRelease, list valuePath) string {
	return strings.TrimSuffix(list.String()+" in "+pl.fileOfList(r, list), " in ")
}

// whyNoEntry returns a clause, or "" if no list seems to have an effect on the resource.
func (pl *placer) whyNoEntry(r *helmRelease, found listSearch) string {
	switch {
	case len(found.working) > 1:
		return fmt.Sprintf("the entry could go into %s or into %s", pl.describeList(r, found.working[0].list), found.working[1].list)
	case found.nearMiss != "":
		return found.nearMiss
	case found.affectsKind:
		return "no entry that was tried in the values of release " + r.Name + " adds exactly that access"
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

// ReleaseOf returns the name of the release that renders a resource, or "".
// isShared is true if its template also renders other resources, in that release or another one.
func (r *Repository) ReleaseOf(ctx context.Context, environment string, resource result.Ref) (name string, isShared bool) {
	pl := r.placer
	t := pl.tasksFor(&Repair{Environment: environment}, []repair.Edit{{Fix: result.Fix{Object: resource, Field: "spec"}}})[0]
	own := pl.releaseFor(ctx, t)
	if own == nil {
		return "", false
	}
	isInEnvironment := func(other *deployer) bool { return other.view == own.deployer.view }
	isSibling := func(o *object) bool {
		return o != t.existing && o.id.Kind == resource.Kind && o.document.Source == t.existing.document.Source
	}
	hasOtherRelease := slices.ContainsFunc(pl.sharers(own.deployer, t.existing.path), isInEnvironment)
	return own.Name, hasOtherRelease || slices.ContainsFunc(pl.objectsOf(own.deployer), isSibling)
}
