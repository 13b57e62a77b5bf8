package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// bytesByInput estimates, for some groups, how much each input adds to one of their proxies. Possible causes get equal shares.
func (v *diffView) bytesByInput(groups []string) map[string]map[string]int64 {
	byAudience := map[string]map[string]int64{}
	folded := map[string][]string{} // the inputs of folded changes, by audience
	for i := range v.Changes {
		c := &v.Changes[i]
		if byAudience[c.Audience] == nil {
			byAudience[c.Audience] = map[string]int64{}
		}
		if c.Folded != nil {
			folded[c.Audience] = append(folded[c.Audience], c.Inputs...)
			continue
		}
		addShares(byAudience[c.Audience], c.Inputs, (c.LeastBytes+c.MostBytes)/2)
	}
	byGroup := map[string]map[string]int64{}
	for _, id := range groups {
		byGroup[id] = map[string]int64{}
	}
	foldedOfGroup := map[string][]string{}
	for _, a := range v.Audiences {
		for _, id := range a.Groups {
			if byGroup[id] == nil {
				continue
			}
			foldedOfGroup[id] = append(foldedOfGroup[id], folded[a.ID]...)
			for input, bytes := range byAudience[a.ID] {
				byGroup[id][input] += bytes
			}
		}
	}
	for id, inputs := range foldedOfGroup { // they get the remainder, because expanding them is slow in a large mesh
		remainder := v.groups[id].Growth().Delta()
		for _, bytes := range byGroup[id] {
			remainder -= bytes
		}
		addShares(byGroup[id], inputs, remainder)
	}
	return byGroup
}

func addShares(byInput map[string]int64, inputs []string, bytes int64) {
	for _, id := range inputs {
		byInput[id] += bytes / int64(len(inputs))
	}
}

// largestFirst returns the inputs that add bytes if direction is 1, and those that remove bytes if it is -1.
func largestFirst(byInput map[string]int64, direction int64) []string {
	ids := slices.SortedFunc(maps.Keys(byInput), func(x, y string) int {
		return cmp.Or(cmp.Compare(direction*byInput[y], direction*byInput[x]), len(x)-len(y), cmp.Compare(x, y))
	})
	return slices.DeleteFunc(ids, func(id string) bool { return direction*byInput[id] <= 0 })
}

// sizeCauses returns the inputs of a large change, which explain its largest workload, and then the main causes for other workloads.
func (v *diffView) sizeCauses(c *result.SizeChange) []string {
	if len(v.Inputs) < 2 {
		return c.Inputs
	}
	direction := int64(cmp.Compare(c.Bytes.Delta(), 0))
	byGroup := v.bytesByInput(c.Groups)
	var others []string
	var explained string // c.Inputs can correct this estimate, because they are tested
	for _, id := range c.Groups {
		causes := largestFirst(byGroup[id], direction)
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
	i := slices.IndexFunc(v.Gates, func(g result.Gate) bool { return g.Result == result.GateFailed && limitsSize(g) })
	if i < 0 || len(v.Groups) == 0 {
		return nil
	}
	condition := v.Gates[i].Condition
	if strings.HasPrefix(condition, "bytes>") {
		worst := slices.MaxFunc(v.Groups, func(x, y result.DiffGroup) int {
			if strings.HasSuffix(condition, "%") {
				return cmp.Compare(x.Growth().Percent(), y.Growth().Percent())
			}
			return cmp.Compare(x.Growth().Delta(), y.Growth().Delta())
		})
		return v.bytesByInput([]string{worst.ID})[worst.ID]
	}
	total := map[string]int64{}
	for id, byInput := range v.bytesByInput(slices.Collect(maps.Keys(v.groups))) {
		for input, bytes := range byInput {
			total[input] += bytes * int64(v.groups[id].RunningProxies())
		}
	}
	return total
}

// budgetCauses returns the main causes of a size that exceeds its limit, and all inputs by what they add to a proxy.
// Several inputs are main causes if they change the same resources, because the estimate cannot tell them apart.
func (v *diffView) budgetCauses() (main, all []string) {
	bytes := v.budgetBytes()
	largest := largestFirst(bytes, 1)
	if len(largest) == 0 {
		return nil, nil
	}
	most := bytes[largest[0]]
	main = slices.DeleteFunc(largest, func(id string) bool { return bytes[id] < most })
	if v.LargeGrowth != nil && len(v.LargeGrowth.Inputs) > 0 {
		main = v.LargeGrowth.Inputs[:1]
	}
	mostOnAnyProxy := map[string]int64{}
	for _, byInput := range v.bytesByInput(slices.Collect(maps.Keys(v.groups))) {
		for input, added := range byInput {
			mostOnAnyProxy[input] = max(mostOnAnyProxy[input], added)
		}
	}
	return main, largestFirst(mostOnAnyProxy, 1)
}

// largestCauseText names the edit that adds the most to an exceeded size. It returns "" if the headline or the cause does so.
func (v *diffView) largestCauseText() string {
	if v.LargeGrowth != nil || v.sharedCause() != nil {
		return ""
	}
	bytes := v.budgetBytes()
	causes := largestFirst(bytes, 1)
	if len(causes) == 0 || len(causes) > 1 && bytes[causes[0]] == bytes[causes[1]] {
		return ""
	}
	return "The largest part comes from " + sizeCause(v.inputs[causes[0]]) + "."
}
