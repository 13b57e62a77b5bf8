package gate

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/bytecause"
)

// Overruns returns all growth that exceeds a size limit, with its causes.
func Overruns(d *result.Diff, conditions []Condition) (overruns []result.Overrun) {
	for _, c := range conditions {
		if c.limit != nil {
			overruns = append(overruns, c.limit.overruns(d.Proven())...)
		}
	}
	if len(overruns) == 0 {
		return nil
	}
	causes := growthCausesOf(d)
	for i := range overruns {
		overruns[i].BytesByInput = causes.of(&overruns[i])
	}
	return overruns
}

// SettleOverruns withdraws the acceptance of an overrun if the growth that no file covers exceeds the limit by itself.
// Below an accepted ceiling, it accepts any growth.
func SettleOverruns(d *result.Diff, conditions []Condition) {
	for _, c := range conditions {
		for i := range d.Overruns {
			o := &d.Overruns[i]
			remaining := *o
			remaining.Bytes.Base += o.AcceptedBytes
			switch {
			case o.Condition != c.text:
			case c.limit.isBelowAcceptedCeiling(d, o.Bytes):
				o.Accepted = d.Budget.Accepted
			case c.limit.isExceededBy(&remaining):
				o.Accepted = nil
			}
		}
	}
}

func (c *Condition) limitsSize() bool { return c.subject == proxySize || c.subject == totalConfig }

// ExceedsSize reports whether a limit on the size of proxy configuration matches.
func ExceedsSize(d *result.Diff, conditions []Condition) bool {
	return slices.ContainsFunc(conditions, func(c Condition) bool {
		return c.limitsSize() && c.match(withoutAssumed(d)) != ""
	})
}

// InOpenOverrun returns a test for the groups whose growth is part of an overrun that is not accepted.
func InOpenOverrun(d *result.Diff) func(*result.DiffGroup) bool {
	workloads := map[string]bool{}
	for i := range d.Overruns {
		if o := &d.Overruns[i]; o.Accepted == nil {
			workloads[o.Workload] = true
		}
	}
	return func(g *result.DiffGroup) bool { return workloads[""] || workloads[workloadOf(g)] }
}

// growthCauses has the bytes that each input adds to a proxy.
type growthCauses struct {
	byGroup    map[string]map[string]int64
	byWorkload map[string]map[string]int64
	total      map[string]int64 // summed over all proxies
	inputs     []string         // all of them
}

func growthCausesOf(d *result.Diff) *growthCauses {
	var groups []string
	for i := range d.Groups {
		groups = append(groups, d.Groups[i].ID)
	}
	c := &growthCauses{byGroup: bytecause.ByGroup(d, groups), byWorkload: map[string]map[string]int64{}, total: map[string]int64{}}
	for i := range d.Inputs {
		c.inputs = append(c.inputs, d.Inputs[i].ID)
	}
	add := func(workload string, byInput map[string]int64, proxies int) {
		c.byWorkload[workload] = byInput
		for id, bytes := range byInput {
			c.total[id] += bytes * int64(proxies)
		}
	}
	for i := range d.Groups {
		g := &d.Groups[i]
		add(workloadOf(g), c.byGroup[g.ID], g.RunningProxies())
	}
	for i := range d.New {
		added := &d.New[i]
		add(added.WorkloadName(), equalShares(added.Inputs, added.Bytes.Total), len(added.Proxies))
	}
	return c
}

func (c *growthCauses) of(o *result.Overrun) map[string]int64 {
	switch {
	case o.Measure == result.MeasureTotal:
		return c.total
	case o.Group != "":
		return c.byGroup[o.Group]
	case o.Measure == result.MeasureMemory:
		return c.ofMemory(o)
	}
	return c.byWorkload[o.Workload]
}

// ofMemory divides memory growth in proportion to the added configuration. Without any, a setting of the proxy has changed.
func (c *growthCauses) ofMemory(o *result.Overrun) map[string]int64 {
	byInput := maps.Clone(c.byWorkload[o.Workload])
	maps.DeleteFunc(byInput, func(_ string, bytes int64) bool { return bytes <= 0 })
	var added int64
	for _, bytes := range byInput {
		added += bytes
	}
	if added == 0 {
		return equalShares(c.inputs, o.Bytes.Delta())
	}
	for id, bytes := range byInput {
		byInput[id] = int64(float64(o.Bytes.Delta()) * float64(bytes) / float64(added))
	}
	return byInput
}

func equalShares(inputs []string, bytes int64) map[string]int64 {
	shares := map[string]int64{}
	for _, id := range inputs {
		shares[id] = bytes / int64(len(inputs))
	}
	return shares
}
