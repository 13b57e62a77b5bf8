package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// block is the changes of one kind that have the same causes and touch the
// same proxies: what a reader wants to be told once.
type block struct {
	kind     result.ChangeKind
	inputs   []*result.Input // including inferred ones, which only order the report
	causes   []*result.Input // that the report states
	reason   string          // the causes in words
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

// blocks groups the changes; those that touch most proxies come first in each
// kind.
func (v *diffView) blocks() []*block {
	blocks := v.blocksWithoutReasons()
	for _, b := range blocks {
		conjunction := " or "
		if b.changes[0].Measured {
			conjunction = " and "
		}
		b.reason = v.because(b.causes, conjunction)
	}
	return blocks
}

func compareBlocks(x, y *block) int {
	return cmp.Or(compareKinds(x.kind, y.kind), cmp.Compare(y.audience.Proxies, x.audience.Proxies))
}

func compareKinds(x, y result.ChangeKind) int {
	return slices.Index(result.ChangeKinds, x) - slices.Index(result.ChangeKinds, y)
}

// blocksWithoutReasons does not describe the causes, so their edited fields can still appear later in the report.
func (v *diffView) blocksWithoutReasons() []*block {
	type key struct {
		kind                result.ChangeKind
		inputs, causes, who string
	}
	index := map[key]*block{}
	var out []*block
	for _, t := range v.tellings() {
		c := t.change
		causes := v.proven.of(c)
		k := key{c.Kind, strings.Join(c.Inputs, ","), strings.Join(causes, ","), strings.Join(t.groups, ",")}
		b := index[k]
		if b == nil {
			b = &block{kind: c.Kind, causes: v.inputsByID(causes), audience: v.audienceOf(t.groups)}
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
	slices.SortStableFunc(out, compareBlocks)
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

// who counts the proxies that some inputs change, and names their workloads. Those whose requests fail come first, then gateways.
func (v *diffView) who(a *result.Audience, inputs []*result.Input, most int) string {
	type workload struct {
		name      string
		proxies   int
		isGateway bool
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
		list = append(list, workload{name, g.RunningProxies(), g.Kind == result.Router})
	}
	slices.SortStableFunc(list, func(x, y workload) int { return cmp.Compare(y.proxies, x.proxies) })
	list = matchingFirst(list, func(w workload) bool { return w.isGateway })
	order := v.failureOrder(inputs)
	slices.SortStableFunc(list, func(x, y workload) int { return order(x.name) - order(y.name) })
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
		return unseen.Sidecars(assumed, max(most, namedClients))
	}
	return text + "), and " + unseen.Sidecars(assumed, max(most, namedClients))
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
	if len(b.causes) == 0 {
		return "unknown"
	}
	return b.reason
}
