package gate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

var limitSubjects = map[string]subject{"size": proxySize, "bytes": proxySize, "memory": proxyMemory, "istiod": totalConfig}

// limit is a condition on a size.
type limit struct {
	condition string
	subject   subject
	amount    float64 // bytes, or percent
	isPercent bool
	isCeiling bool // it limits the size after the change, instead of the growth
}

// ceilingStep is the factor between the ceilings of proxies that are already above the limit.
const ceilingStep = 1.25

// ceilingFor returns the limit or, for a size above it, the next step. The steps depend only on the limit, so small changes add up.
func (l *limit) ceilingFor(bytes int64) int64 {
	ceiling := l.amount
	for ceiling < float64(bytes) {
		ceiling = max(ceiling*ceilingStep, 1)
	}
	return int64(ceiling)
}

// ceilingOf returns the size that a proxy can reach in this change.
func (l *limit) ceilingOf(o *result.Overrun) int64 {
	return l.ceilingFor(max(o.Bytes.Base, o.SmallestPeer))
}

// isExceededBy is false for a size that does not grow, so a ceiling never blocks a reduction.
func (l *limit) isExceededBy(o *result.Overrun) bool {
	g := o.Bytes
	switch {
	case l.isCeiling:
		return g.Head > l.ceilingOf(o)
	case !l.isPercent:
		return float64(g.Delta()) > l.amount
	case g.Base == 0:
		return g.Head > 0
	}
	return g.Percent() > l.amount
}

// overruns returns the sizes that exceed the limit, the worst first.
func (l *limit) overruns(d *result.Diff) []result.Overrun {
	var sizes []result.Overrun
	switch l.subject {
	case totalConfig:
		sizes = l.total(d)
	case proxyMemory:
		for _, g := range d.MemoryGrowth {
			sizes = append(sizes, result.Overrun{Measure: result.MeasureMemory, Workload: g.Workload, AssumedFor: g.AssumedFor, Bytes: g.Bytes})
		}
	default:
		sizes = append(l.existingProxies(d), l.newProxies(d)...)
	}
	sizes = slices.DeleteFunc(sizes, func(o result.Overrun) bool { return !l.isExceededBy(&o) })
	for i := range sizes {
		sizes[i].Condition = l.condition
	}
	slices.SortStableFunc(sizes, func(a, b result.Overrun) int {
		if l.isCeiling {
			return cmp.Compare(b.Bytes.Head, a.Bytes.Head)
		}
		return cmp.Compare(b.Bytes.Percent(), a.Bytes.Percent())
	})
	return sizes
}

// isKnownGrowth reports a gateway that is assumed on both sides, and is in use on both. Its real pods grow by as many bytes.
// Without a listener, the gateway is in the base only because the head needs it.
func isKnownGrowth(g *result.DiffGroup) bool {
	return g.BaseAssumed && g.HeadAssumed && g.BaseBytes.LDS > 0
}

func (l *limit) existingProxies(d *result.Diff) (sizes []result.Overrun) {
	for i := range d.Groups {
		g := &d.Groups[i]
		size := result.Overrun{
			Measure: result.MeasureProxy, Workload: workloadOf(g), Group: g.ID, Bytes: g.Growth(),
			AssumedFor: g.AssumedFor, AssumedGateway: g.HeadAssumed,
		}
		switch {
		case !g.BaseAssumed && !g.HeadAssumed, isKnownGrowth(g) && !l.isPercent:
			sizes = append(sizes, size)
		case !g.HeadAssumed && l.isCeiling: // the change installs the gateway
			size.Measure = result.MeasureNewProxy
			size.Bytes.Base = 0
			sizes = append(sizes, size)
		}
	}
	return sizes
}

// newProxies returns the largest proxy of each new workload. Only a ceiling applies to those.
func (l *limit) newProxies(d *result.Diff) (sizes []result.Overrun) {
	if !l.isCeiling {
		return nil
	}
	workloads := largestOfWorkloads(d.New)
	predecessor := predecessors(workloads, largestOfWorkloads(d.Gone))
	for _, added := range workloads {
		size := result.Overrun{Measure: result.MeasureNewProxy, Workload: added.WorkloadName(), Bytes: result.Growth{Head: added.Bytes.Total}}
		size.SmallestPeer = added.SmallestPeer
		if removed := predecessor[added]; removed != nil {
			size.Replaces = removed.WorkloadName()
			size.Bytes.Base = removed.Bytes.Total
		}
		sizes = append(sizes, size)
	}
	return sizes
}

func (l *limit) total(d *result.Diff) []result.Overrun {
	total := d.Summary.RealTotal()
	if l.isPercent && total.Base == 0 && d.Summary.Istiod.Base > 0 { // the base has only assumed proxies
		return nil
	}
	for i := range d.Groups {
		if g := &d.Groups[i]; isKnownGrowth(g) && !l.isPercent {
			total.Base += g.BaseBytes.Total * int64(g.RunningProxies())
			total.Head += g.HeadBytes.Total * int64(g.RunningProxies())
		}
	}
	return []result.Overrun{{Measure: result.MeasureTotal, Bytes: total}}
}

func workloadOf(g *result.DiffGroup) string {
	_, name, _ := strings.Cut(g.Workload, "/")
	return g.Namespace + "/" + result.InCluster(cmp.Or(name, g.Proxies[0]), g.Cluster)
}

// match describes the worst overrun that is not accepted. It measures again, because d can be a part or a variant of a report.
func (l *limit) match(d *result.Diff) string {
	type key struct{ workload, group string }
	keyOf := func(o *result.Overrun) key {
		workload, _, _ := strings.Cut(o.Workload, "@") // the local cluster gets its name later
		return key{workload, o.Group}
	}
	isOpen := map[key]bool{}
	for i := range d.Overruns {
		if o := &d.Overruns[i]; o.Condition == l.condition {
			isOpen[keyOf(o)] = isOpen[keyOf(o)] || o.Accepted == nil
		}
	}
	for _, o := range l.overruns(d) {
		open, isKnown := isOpen[keyOf(&o)]
		if (open || !isKnown) && !l.isBelowAcceptedCeiling(d, o.Bytes) {
			return l.overrunText(&o)
		}
	}
	return ""
}

func (l *limit) overrunText(o *result.Overrun) string {
	workload := o.Workload
	if o.AssumedFor != "" {
		workload = unseen.Sidecars([]string{o.AssumedFor}, 1)
	}
	var remarks []string
	if o.Replaces != "" {
		remarks = append(remarks, "which replaces "+o.Replaces)
	}
	if l.isCeiling {
		step := "and held to " + textui.BytesBeside(l.ceilingOf(o), o.Bytes.Head)
		switch {
		case float64(o.Bytes.Base) > l.amount:
			remarks = append(remarks, "already above the limit "+step)
		case float64(o.SmallestPeer) > l.amount:
			remarks = append(remarks, "whose namespace is already above the limit "+step)
		}
	}
	if len(remarks) > 0 {
		workload += " (" + strings.Join(remarks, ", ") + ")"
	}
	switch {
	case o.Measure == result.MeasureTotal:
		return "the total configuration that istiod sends " + l.growthText(o)
	case o.Measure == result.MeasureMemory:
		return "the proxy memory of " + workload + " " + memoryGrowthText(o.Bytes)
	case o.Measure == result.MeasureNewProxy && o.Replaces == "":
		return "the new proxy of " + workload + " gets " + textui.BytesBeside(o.Bytes.Head, l.ceilingOf(o)) + " of configuration"
	default:
		return "the configuration of " + workload + " " + l.growthText(o)
	}
}

// growthText has no percentage for an assumed proxy, whose size is only a lower bound.
func (l *limit) growthText(o *result.Overrun) string {
	delta, size := textui.Bytes(o.Bytes.Delta()), textui.Bytes(o.Bytes.Head)
	percent := fmt.Sprintf("%.1f", o.Bytes.Percent())
	switch {
	case l.isCeiling:
		size = textui.BytesBeside(o.Bytes.Head, l.ceilingOf(o))
	case l.isPercent:
		percent = textui.DecimalBeside(o.Bytes.Percent(), l.amount)
	default:
		delta = textui.BytesBeside(o.Bytes.Delta(), int64(l.amount))
	}
	if o.AssumedFor != "" || o.AssumedGateway || o.Bytes.Base == 0 {
		return fmt.Sprintf("grows by %s to %s", delta, size)
	}
	return fmt.Sprintf("grows by %s (+%s%%) to %s", delta, percent, size)
}

// memoryGrowthText gives the difference if rounding would hide it.
func memoryGrowthText(g result.Growth) string {
	before, after := textui.Memory(g.Base), textui.Memory(g.Head)
	if before == after {
		return fmt.Sprintf("grows by %s, to %s", textui.Memory(g.Delta()), after)
	}
	return fmt.Sprintf("grows from %s to %s", before, after)
}
