package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

const changesHeading = "Proxy configuration"

// proxyDigests returns the proxy summary of the short text report, or nothing if no proxy changes.
func (e environment) proxyDigests() []htmlreport.Digest {
	v := viewOf(e.Diff)
	_, hasSharedCause := v.cause()
	digest := htmlreport.Digest{Title: e.prefix + v.sizeHeading(), Section: e.prefix + changesHeading}
	add := func(change result.ChangeKind, text string) {
		kind := changeKinds[change]
		digest.Lines = append(digest.Lines, htmlreport.Message{Style: kind.style, Label: kind.marker, Text: text})
	}
	selection := v.proxyRows()
	for i, phrases := range v.rowPhrases(selection, hasSharedCause) {
		add(selection.rows[i].kind(), strings.Join(phrases, " "))
	}
	addOneSided := func(change result.ChangeKind, list []result.OneSided) {
		texts := v.briefOneSidedTexts(list, hasSharedCause)
		for _, text := range texts[:min(len(texts), diffBlocks)] {
			add(change, text)
		}
		if len(texts) > diffBlocks {
			add(change, "... and "+withCommas(len(texts)-diffBlocks)+" more")
		}
	}
	addOneSided(result.Lost, v.Gone)
	addOneSided(result.Gained, v.New)
	if len(digest.Lines) == 0 {
		return nil
	}
	return []htmlreport.Digest{digest}
}

// workloadsCell names the first workloads of a block, and has all of them for the search.
func (v *diffView) workloadsCell(b *block) htmlreport.Cell {
	names := distinct(mapped(b.audience.Groups, func(id string) string {
		g := v.groups[id]
		if g.AssumedFor != "" {
			return "assumed sidecar in " + g.AssumedFor
		}
		return g.Namespace + "/" + workloadName(g)
	}))
	order := v.failureOrder(b.inputs)
	slices.SortFunc(names, func(x, y string) int { return cmp.Or(order(x)-order(y), cmp.Compare(x, y)) })
	return htmlreport.Abbreviated(listText(names, namedClients), names)
}

// chartedGrowth is the smallest change in a proxy's size, in percent, that is visible on the chart's log scale.
const chartedGrowth = 5

// sizeSection has the sizes before and after the change, with the budget. It includes a new workload only if that exceeds the budget.
func (v *diffView) sizeSection() htmlreport.Section {
	var limit int64
	if v.Budget != nil {
		limit = max(v.Budget.Limit, v.Budget.AcceptedLimit)
	}
	var sizes []htmlreport.SizeChange
	for i := range v.Groups {
		if g := &v.Groups[i]; !g.Idle {
			sizes = append(sizes, htmlreport.SizeChange{
				Workload: g.Namespace + "/" + workloadName(g), Proxies: len(g.Proxies), Before: g.BaseBytes.Total, After: g.HeadBytes.Total,
			})
		}
	}
	for i := range v.New {
		if added := &v.New[i]; limit > 0 && added.Left == 0 && added.Bytes.Total > limit {
			sizes = append(sizes, htmlreport.SizeChange{Workload: added.WorkloadName(), Proxies: len(added.Proxies), After: added.Bytes.Total})
		}
	}
	section := htmlreport.SizeChangesWithLimit(sizes, limit)
	section.Title = "Configuration size"
	isVisible := max(v.Summary.MostGrowth.Percent(), -v.Summary.LeastGrowth.Percent()) >= chartedGrowth
	if !isVisible && !v.exceedsLimit() {
		section.Charts = nil
	}
	return section
}
