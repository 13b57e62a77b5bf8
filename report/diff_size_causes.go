package report

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/bytecause"
)

// sizeCauses returns the inputs of a large change, which explain its largest workload, and then the main causes for other workloads.
func (v *diffView) sizeCauses(c *result.SizeChange) []string {
	if len(v.Inputs) < 2 {
		return c.Inputs
	}
	direction := bytecause.Direction(c)
	byGroup := bytecause.ByGroup(v.Diff, c.Groups)
	var others []string
	var explained string // c.Inputs can correct this estimate, if a search confirmed them
	for _, id := range c.Groups {
		causes := bytecause.LargestFirst(byGroup[id], direction)
		if len(causes) == 0 {
			continue
		}
		others = append(others, causes[0])
		if explained == "" && v.groups[id].Growth() == c.Bytes {
			explained = causes[0]
		}
	}
	return distinct(slices.Concat(c.Inputs, slices.DeleteFunc(others, func(id string) bool { return id == explained })))
}

// budgetBytes returns how much each input adds to the size that exceeds a --fail-on limit. It is empty if no such limit is exceeded.
func (v *diffView) budgetBytes() map[string]int64 {
	i := slices.IndexFunc(v.Overruns, func(o result.Overrun) bool { return o.Accepted == nil && o.AssumedFor == "" })
	if i < 0 {
		return nil
	}
	switch worst := &v.Overruns[i]; {
	case worst.Group != "":
		return bytecause.ByGroup(v.Diff, []string{worst.Group})[worst.Group]
	case worst.Measure != result.MeasureTotal || len(v.Groups) == 0:
		return worst.BytesByInput
	}
	total := map[string]int64{}
	for id, byInput := range bytecause.ByGroup(v.Diff, slices.Collect(maps.Keys(v.groups))) {
		for input, bytes := range byInput {
			total[input] += bytes * int64(v.groups[id].RunningProxies())
		}
	}
	return total
}

// budgetCauses returns the main cause of a size that exceeds its limit, and all inputs by what they add to a proxy.
func (v *diffView) budgetCauses() (main, all []string) {
	bytes := v.budgetBytes()
	largest := bytecause.LargestFirst(bytes, 1)
	if len(largest) == 0 {
		return nil, nil
	}
	main = largest[:1]
	if v.LargeGrowth != nil && len(v.LargeGrowth.Inputs) > 0 {
		main = v.LargeGrowth.Inputs[:1]
	}
	mostOnAnyProxy := map[string]int64{}
	for _, byInput := range bytecause.ByGroup(v.Diff, slices.Collect(maps.Keys(v.groups))) {
		for input, added := range byInput {
			mostOnAnyProxy[input] = max(mostOnAnyProxy[input], added)
		}
	}
	return main, bytecause.LargestFirst(mostOnAnyProxy, 1)
}

// largestCauseText names the edit that adds the most to an exceeded size. It returns "" if the headline or the cause does so.
func (v *diffView) largestCauseText() string {
	if v.LargeGrowth != nil || v.sharedCause() != nil {
		return ""
	}
	bytes := v.budgetBytes()
	causes := bytecause.LargestFirst(bytes, 1)
	if len(causes) == 0 || !v.proven.ofSize.Has(causes[0]) || len(causes) > 1 && bytes[causes[0]] == bytes[causes[1]] {
		return ""
	}
	return joinSentences("The largest part comes from "+sizeCause(v.inputs[causes[0]])+".", v.otherCausesText(causes[0]))
}

// otherCausesText names the edits that add the most to the other proxies that exceed a limit. It is empty if there are none.
func (v *diffView) otherCausesText(named string) string {
	var groups, others []string
	for _, o := range v.Overruns {
		if o.Accepted == nil && o.AssumedFor == "" && o.Group != "" {
			groups = append(groups, o.Group)
		}
	}
	byGroup := bytecause.ByGroup(v.Diff, groups)
	for _, group := range groups {
		causes := bytecause.LargestFirst(byGroup[group], 1)
		if len(causes) > 0 && causes[0] != named && v.proven.ofSize.Has(causes[0]) {
			others = append(others, sizeCause(v.inputs[causes[0]]))
		}
	}
	if len(others) == 0 {
		return ""
	}
	return "In other proxies, it comes from " + listText(distinct(others), namedClients) + "."
}
