package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const gapsHeading = "Limitations and assumptions"

var (
	gapLabels = map[result.GapKind]string{result.Unread: "not read:", result.Unmodelled: "not modeled:", result.Assumed: "assumed:"}
	gapStyles = map[result.GapKind]textui.Style{result.Unread: textui.Error, result.Unmodelled: textui.Warning}
)

// printGaps writes the limitations of a result. Unless all is set, it merges those with the same
// text, and only counts assumptions that do not affect sizes.
func printGaps(p *textui.Printer, list []result.Gap, all bool) {
	if len(list) == 0 {
		return
	}
	p = p.Section(gapsHeading)
	printGroup := func(group []result.Gap) { printAlikeGaps(p, group, all) }
	if all {
		for i := range list {
			printGroup(list[i : i+1])
		}
		return
	}
	list = livecluster.MergeForbidden(list)
	listed := slices.DeleteFunc(slices.Clone(list), func(g result.Gap) bool { return g.Kind == result.Assumed && !g.Counted })
	for _, group := range alikeGaps(failedDownloads(list)) { // never cut off
		printGroup(group)
	}
	printFirst(p, alikeGaps(slices.DeleteFunc(slices.Clone(listed), effect.IsFailedDownload)), false, gapRows, printGroup)
	if n := len(list) - len(listed); n > 0 {
		p.Text(count(n, "assumption", "assumptions") + " about details missing from the input (use --all to list)")
	}
}

func printAlikeGaps(p *textui.Printer, group []result.Gap, namePods bool) {
	g := joined(group)
	p.Headline(gapStyles[g.Kind], gapLabels[g.Kind], gapText(g, len(group), namePods))
}

func failedDownloads(gaps []result.Gap) []result.Gap {
	return slices.DeleteFunc(slices.Clone(gaps), func(g result.Gap) bool { return !effect.IsFailedDownload(g) })
}

// alikeGaps puts gaps together that say the same of different objects, in the
// order of the first of each.
func alikeGaps(list []result.Gap) [][]result.Gap {
	type key struct {
		kind         result.GapKind
		object, text string
	}
	index := map[key]int{}
	var out [][]result.Gap
	for _, g := range list {
		k := key{g.Kind, g.Object.Kind, g.Text}
		at, known := index[k]
		if !known {
			at = len(out)
			index[k] = at
			out = append(out, nil)
		}
		out[at] = append(out[at], g)
	}
	return out
}

// joined is the first of several gaps, with the proxies that any may touch.
func joined(group []result.Gap) result.Gap {
	g := group[0]
	if len(group) == 1 {
		return g
	}
	g.Proxies, g.IdleProxies = nil, nil
	for _, one := range group {
		g.All = g.All || one.All
		g.Proxies = append(g.Proxies, one.Proxies...)
		g.IdleProxies = append(g.IdleProxies, one.IdleProxies...)
	}
	slices.Sort(g.Proxies)
	g.Proxies = slices.Compact(g.Proxies)
	g.IdleProxies = distinct(g.IdleProxies)
	return g
}

// gapsOf are the gaps that may touch a proxy, and what could not be read.
func gapsOf(a *result.Audit, p *result.Proxy) []result.Gap {
	var out []result.Gap
	for _, g := range a.Gaps {
		if g.Affects(p) {
			out = append(out, g)
		}
	}
	return out
}

// GapText describes a limitation or assumption in one line.
func GapText(g result.Gap) string { return gapLabels[g.Kind] + " " + gapText(g, 1, false) }

// gapText tells of n gaps that say the same, with the object of the first.
func gapText(g result.Gap, n int, namePods bool) string {
	text := ""
	if !g.Object.IsZero() {
		text += refText(g.Object)
		if n > 1 {
			text += fmt.Sprintf(" and %d more", n-1)
		}
		text += ": "
	}
	text += g.Text
	switch {
	case g.All:
		text += " (may affect every proxy)"
	case len(g.Proxies) > 3, len(g.Proxies) > 0 && !namePods && !g.Object.IsZero():
		text += " (may affect " + countWithIdle(len(g.Proxies)-len(g.IdleProxies), len(g.IdleProxies), "proxy", "proxies") + ")"
	case len(g.Proxies) > 0:
		text += " (may affect " + strings.Join(g.Proxies, ", ") + ")"
	}
	return text
}

// refText names an object as people write it, with where it stands.
func refText(r result.Ref) string {
	text := r.Kind
	if r.Kind == effect.DownloadKind {
		text = "the download of"
	}
	if r.Name != "" {
		text += " " + result.InCluster(strings.TrimPrefix(r.Namespace+"/"+r.Name, "/"), r.Cluster)
	}
	if r.Source.File != "" {
		text += " (" + r.Source.String() + ")"
	}
	return text
}
