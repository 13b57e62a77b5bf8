package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// newDestinationText names the edit that sends failing requests to a Service that denies them. It can return "".
func (v *diffView) newDestinationText() string {
	calls := v.worstFirst(func(c *result.CallChange) bool { return c.Fate == result.CallFails && c.NewDestination != "" })
	if len(calls) == 0 {
		return ""
	}
	first := *calls[0]
	isNoRoute := func(id string) bool {
		in := v.inputs[id]
		if in == nil {
			return true
		}
		kind, _, _ := strings.Cut(in.Ref().Kind, ".")
		return kind != "VirtualService" && kind != "Ingress" && !strings.HasSuffix(kind, "Route")
	}
	if routes := slices.DeleteFunc(slices.Clone(first.Causes), isNoRoute); len(routes) > 0 {
		first.Causes = routes
	}
	edit := "The change"
	if len(first.Causes) > 0 && v.onlyCause(v.worstFirst(hasFate(result.CallFails))) == nil { // otherwise, the step has named it
		edit = upperFirst(v.causesText([]*result.CallChange{&first}))
	}
	earlier := distinct(mapped(first.Before.AnsweredBy, func(a result.Answer) string { return withoutClusterDomain(a.Service) }))
	return edit + " sends " + requestText(&first.Call) + " to " + withoutClusterDomain(first.NewDestination) +
		", which denies it, instead of " + listText(earlier, namedClients) + "."
}
