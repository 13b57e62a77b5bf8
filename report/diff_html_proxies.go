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
	v.condense()
	_, hasSharedCause := v.cause()
	digest := htmlreport.Digest{Title: e.prefix + v.sizeHeading(), Section: changesHeading}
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
