package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/reason"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// block is the changes of one kind that have the same causes and touch the
// same proxies: what a reader wants to be told once.
type block struct {
	kind     result.ChangeKind
	inputs   []*result.Input
	reason   string // the inputs in words
	audience *result.Audience
	changes  []*result.Change
	folded   *result.FoldedChanges // of one of the changes; can be nil
}

// expanded yields the changes in order. Folded ones come from the catalog, which is enough to describe them.
func (b *block) expanded(yield func(*result.Change) bool) {
	rest := slices.DeleteFunc(slices.Clone(b.changes), func(c *result.Change) bool { return c.Folded != nil })
	for position := 0; b.folded != nil && position < len(b.folded.Catalog); position++ {
		if !b.folded.Has(position) {
			continue
		}
		c := &b.folded.Catalog[position]
		for ; len(rest) > 0 && xdslist.CompareChanges(rest[0], c) < 0; rest = rest[1:] {
			if !yield(rest[0]) {
				return
			}
		}
		if !yield(c) {
			return
		}
	}
	slices.Values(rest)(yield)
}

// exceeds reports whether the block has more than n changes.
func (b *block) exceeds(n int) bool {
	for range b.all {
		n--
		if n < 0 {
			return true
		}
	}
	return false
}

// diffView looks things up in a Diff.
type diffView struct {
	*result.Diff
	reasons   reason.List
	inputs    map[string]*result.Input
	groups    map[string]*result.DiffGroup
	audiences map[string]*result.Audience
	decides   map[string]bool // inputs because of which proxies come or go, or calls end otherwise, maybe in between
	told      map[string]bool // inputs of which the fields that changed are told
	clients   map[string]result.ClientGroup
	accessOf  map[*result.CallChange][]*result.AccessChange

	stated     *nextStep // see omitRepetitions; nil if the report gives every detail in full
	citesEdits bool      // a cause has the edited line instead of the resource's first line
}

func viewOf(d *result.Diff) *diffView {
	v := &diffView{
		Diff: d, inputs: map[string]*result.Input{}, groups: map[string]*result.DiffGroup{}, audiences: map[string]*result.Audience{}, decides: map[string]bool{}, told: map[string]bool{},
	}
	v.reasons = reason.Recorded(d)
	v.clients = d.ClientsByGroup()
	v.indexAccess()
	for _, list := range [][]result.OneSided{d.Gone, d.New} {
		for i := range list {
			for _, id := range list[i].Inputs {
				v.decides[id] = true
			}
		}
	}
	for i := range d.Calls {
		for _, id := range d.Calls[i].Causes {
			v.decides[id] = true
		}
	}
	for _, h := range d.Order.Hazards {
		v.decides[h.First], v.decides[h.Then] = true, true
	}
	for i := range d.Inputs {
		v.inputs[d.Inputs[i].ID] = &d.Inputs[i]
	}
	for i := range d.Groups {
		v.groups[d.Groups[i].ID] = &d.Groups[i]
	}
	for i := range d.Audiences {
		v.audiences[d.Audiences[i].ID] = &d.Audiences[i]
	}
	return v
}

// blocks groups the changes; those that touch most proxies come first in each
// kind.
func (v *diffView) blocks() []*block {
	type key struct {
		kind        result.ChangeKind
		inputs, who string
	}
	index := map[key]*block{}
	var out []*block
	for _, t := range v.tellings() {
		c := t.change
		k := key{c.Kind, strings.Join(c.Inputs, ","), strings.Join(t.groups, ",")}
		b := index[k]
		if b == nil {
			b = &block{kind: c.Kind, audience: v.audienceOf(t.groups)}
			for _, id := range c.Inputs {
				b.inputs = append(b.inputs, v.inputs[id])
			}
			index[k] = b
			out = append(out, b)
		}
		b.changes = append(b.changes, c)
		b.folded = cmp.Or(b.folded, c.Folded)
	}
	out = slices.DeleteFunc(out, func(b *block) bool { return !b.exceeds(0) })
	slices.SortStableFunc(out, func(x, y *block) int {
		return cmp.Or(cmp.Compare(slices.Index(result.ChangeKinds, x.kind), slices.Index(result.ChangeKinds, y.kind)),
			cmp.Compare(y.audience.Proxies, x.audience.Proxies))
	})
	for _, b := range out {
		b.reason = v.because(b.inputs, " or ")
	}
	return out
}

// telling is a change with the groups of all changes that read the same.
type telling struct {
	change  *result.Change
	groups  []string
	subject string // shared by the changes that have their groups in common; see withoutAddress
}

// tellings joins changes that read the same though they are not: the names of a
// virtual host, say, that proxies of another namespace have.
func (v *diffView) tellings() []*telling {
	index, audiences, groups := map[string]*telling{}, map[string][]string{}, map[string][]string{}
	var out []*telling
	for i := range v.Changes {
		c := &v.Changes[i]
		key := strings.Join(append([]string{string(c.Kind), describe(c)}, c.Inputs...), "\x00")
		t := index[key]
		if t == nil {
			t = &telling{change: c, subject: key}
			if general := withoutAddress(c); general != "" {
				t.subject = strings.Join(append([]string{string(c.Kind), general}, c.Inputs...), "\x00")
			}
			index[key] = t
			out = append(out, t)
		}
		audiences[t.subject] = append(audiences[t.subject], c.Audience)
	}
	for _, t := range out {
		key := strings.Join(audiences[t.subject], ",") // many changes have the same audiences
		if groups[key] == nil {
			for _, id := range audiences[t.subject] {
				t.groups = append(t.groups, v.audiences[id].Groups...)
			}
			slices.Sort(t.groups)
			groups[key] = slices.Clip(slices.Compact(t.groups))
		}
		t.groups = groups[key]
	}
	return out
}

// audienceOf is the proxies of groups.
func (v *diffView) audienceOf(groups []string) *result.Audience {
	a := &result.Audience{Groups: groups}
	for _, id := range groups {
		a.Proxies += v.groups[id].RunningProxies()
	}
	return a
}

// who names the proxies of an audience: their number and workloads.
func (v *diffView) who(a *result.Audience, most int) string {
	type workload struct {
		name    string
		proxies int
	}
	var list []workload
	var assumed []string
	idleWorkloads := 0
	for _, id := range a.Groups {
		g := v.groups[id]
		if g.AssumedFor != "" {
			assumed = append(assumed, g.AssumedFor)
			continue
		}
		if g.Idle {
			idleWorkloads++
		}
		name := g.Namespace + "/" + workloadName(g)
		if i := slices.IndexFunc(list, func(w workload) bool { return w.name == name }); i >= 0 {
			list[i].proxies += g.RunningProxies()
			continue
		}
		list = append(list, workload{name, g.RunningProxies()})
	}
	slices.SortStableFunc(list, func(x, y workload) int { return cmp.Compare(y.proxies, x.proxies) })
	var names []string
	for _, w := range list[:min(most, len(list))] {
		names = append(names, w.name)
	}
	text := countWithIdle(a.Proxies, idleWorkloads, "proxy", "proxies") + " (" + strings.Join(names, ", ")
	if rest := len(list) - len(names); rest > 0 {
		text += fmt.Sprintf(" and %s", count(rest, "more workload", "more workloads"))
	}
	switch {
	case len(assumed) == 0:
		return text + ")"
	case len(list) == 0:
		return unseen.Sidecars(assumed, most)
	}
	return text + "), and " + unseen.Sidecars(assumed, most)
}

// countWithIdle counts pods or proxies, and separately the workloads that are only simulated.
func countWithIdle(running, idleWorkloads int, singular, plural string) string {
	idleText := count(idleWorkloads, "workload", "workloads") + " without running pods"
	switch {
	case idleWorkloads == 0:
		return count(running, singular, plural)
	case running == 0:
		return idleText
	}
	return count(running, singular, plural) + " and " + idleText
}

func workloadName(g *result.DiffGroup) string {
	if _, name, ok := strings.Cut(g.Workload, "/"); ok {
		return result.InCluster(name, g.Cluster)
	}
	return result.InCluster(strings.Join(g.Proxies[:min(1, len(g.Proxies))], ""), g.Cluster)
}

// why names the causes of a block.
func (b *block) why() string {
	if len(b.inputs) == 0 {
		return "unknown"
	}
	return b.reason
}

// because joins changed inputs: by "or" those of which each may be the cause.
func (v *diffView) because(inputs []*result.Input, by string) string {
	const most = 3
	texts := v.inputTexts(inputs)
	if rest := len(texts) - most; rest > 0 {
		texts = append(texts[:most:most], fmt.Sprintf("%d more", rest))
	}
	return strings.Join(texts, by)
}

// inputTexts tells of changed inputs, the first time with the fields that
// changed; several that controllers write are one.
func (v *diffView) inputTexts(inputs []*result.Input) []string {
	type many struct{ kind, namespace, change string }
	numbers := map[many]int{}
	keyOf := func(in *result.Input) many { return many{in.Ref().Kind, in.Ref().Namespace, in.Change} }
	for _, in := range inputs {
		numbers[keyOf(in)]++
	}
	var out []string
	for _, in := range inputs {
		k := keyOf(in)
		switch n := numbers[k]; {
		case !slices.Contains(controlled, k.kind) || n == 1:
			text := inputText(v.cited(in))
			if !v.told[in.ID] {
				v.told[in.ID] = true
				text += fieldsText(in.Fields)
			}
			out = append(out, text)
		case n > 1:
			out = append(out, fmt.Sprintf("%d %ss in %s %s", n, k.kind, k.namespace, k.change))
			numbers[k] = 0
		}
	}
	return out
}

// controlled are the kinds that controllers write.
var controlled = []string{"Pod", "ReplicaSet", "EndpointSlice", "Endpoints"}

// oneSidedTexts tell of proxies that only one side has, and why; workloads of
// the same cause together.
func (v *diffView) oneSidedTexts(list []result.OneSided, most int) []string {
	type key struct {
		inputs string
		alone  int // where others of the workload are left
		plain  bool
		idle   bool
	}
	list = mergeReplicas(list)
	index := map[key]int{}
	var alike [][]*result.OneSided
	for i := range list {
		k := key{inputs: strings.Join(list[i].Inputs, ","), plain: list[i].WithoutProxy > 0, idle: list[i].Idle}
		if list[i].Left > 0 {
			k.alone = i + 1
		}
		at, known := index[k]
		if !known {
			at = len(alike)
			index[k] = at
			alike = append(alike, nil)
		}
		alike[at] = append(alike[at], &list[i])
	}
	var out []string
	for _, group := range alike {
		text := oneSidedWho(group[0])
		if len(group) > 1 {
			text = oneSidedMany(group, most)
		}
		if inputs := v.inputsOf(group[0]); len(inputs) > 0 {
			text += ". Cause: " + v.because(inputs, " or ")
		}
		out = append(out, text)
	}
	return out
}

func oneSidedMany(group []*result.OneSided, most int) string {
	proxies, names := 0, []string{}
	least, top := group[0].Bytes.Total, group[0].Bytes.Total
	for _, one := range group {
		proxies += len(one.Proxies)
		if name := one.Namespace + "/" + oneSidedName(one); !slices.Contains(names, name) {
			names = append(names, name)
		}
		least, top = min(least, one.Bytes.Total), max(top, one.Bytes.Total)
	}
	text := count(proxies, "proxy", "proxies")
	if group[0].Idle {
		text = countWithIdle(0, len(group), "proxy", "proxies")
	}
	text += ": " + strings.Join(names[:min(most, len(names))], ", ")
	if rest := len(names) - most; rest > 0 {
		text += " and " + count(rest, "more workload", "more workloads")
	}
	return text + " (" + span(least, top, bytesText) + " each)" + runningOn(group[0])
}

func oneSidedName(one *result.OneSided) string {
	if _, workload, ok := strings.Cut(one.Workload, "/"); ok {
		return result.InCluster(workload, one.Cluster)
	}
	return result.InCluster(strings.Join(one.Proxies[:min(1, len(one.Proxies))], ""), one.Cluster)
}

func (v *diffView) inputsOf(one *result.OneSided) []*result.Input {
	var inputs []*result.Input
	for _, id := range one.Inputs {
		inputs = append(inputs, v.inputs[id])
	}
	return inputs
}

func oneSidedWho(one *result.OneSided) string {
	if one.Idle {
		return fmt.Sprintf("%s/%s (no running pods, %s per proxy)", one.Namespace, oneSidedName(one), bytesText(one.Bytes.Total)) + runningOn(one)
	}
	text := fmt.Sprintf("%s of %s/%s (%s", count(len(one.Proxies), "proxy", "proxies"), one.Namespace, oneSidedName(one), bytesText(one.Bytes.Total))
	if len(one.Proxies) > 1 {
		text += " each"
	}
	text += ")"
	if one.Left > 0 {
		text += fmt.Sprintf("; the workload's other proxies (%d) exist both before and after the change", one.Left)
	}
	return text + runningOn(one)
}

// runningOn tells a workload that has only lost its proxies from one that is gone.
func runningOn(one *result.OneSided) string {
	if one.WithoutProxy == 0 {
		return ""
	}
	if one.Idle {
		return ", whose pods will start without a proxy"
	}
	return ", whose pods keep running without a proxy"
}

// inputText describes one changed input: "Sidecar shop/cart added (cart.yaml:3)".
func inputText(in *result.Input) string {
	text := in.Text
	if in.Kind == result.InputObject {
		text = refName(cmp.Or(in.Parameters, in.Ref())) + " " + changeText(in)
		if source := in.Ref().Source; source.File != "" {
			text += " (" + source.String() + ")"
		}
		if in.Text != "" {
			text += " (" + in.Text + ")"
		}
	}
	return text
}

// fieldsText tells which fields of an object changed, the first few.
func fieldsText(fields []result.FieldChange) string {
	const most = 3
	var texts []string
	for _, f := range fields[:min(most, len(fields))] {
		texts = append(texts, cmp.Or(routeChangeText(f, fields), f.Path+": "+valueText(f.Before)+" -> "+valueText(f.After)))
	}
	if rest := len(fields) - most; rest > 0 {
		texts = append(texts, count(rest, "more field", "more fields"))
	}
	if len(texts) == 0 {
		return ""
	}
	return ": " + strings.Join(texts, "; ")
}

// valueText is a value of a field, cut if it is long.
func valueText(value string) string {
	const most = 60
	if value == "" {
		return "unset"
	}
	if r := []rune(value); len(r) > most {
		var named struct{ Name string }
		if json.Unmarshal([]byte(value), &named) == nil && named.Name != "" && len(named.Name) < most {
			return named.Name + " {…}"
		}
		return string(r[:most]) + "…"
	}
	return value
}

// cited returns an input with the line that this report points to. The input can be nil.
func (v *diffView) cited(in *result.Input) *result.Input {
	if in != nil && v.citesEdits && in.EditedLine > 0 {
		in = new(*in)
		in.Head.Source.Line = in.EditedLine
	}
	return in
}
