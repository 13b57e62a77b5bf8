package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/report/costtext"
)

// otherGapRows is the number of limitations without a topic that the summary of scope shows.
const otherGapRows = 2

// limitations are the gaps that affect the figures of a summary.
type limitations struct {
	always, blocking, others []result.Gap
	byTopic                  map[result.GapTopic]int
}

func limitationsOf(gaps []result.Gap) limitations {
	l := limitations{byTopic: map[result.GapTopic]int{}}
	for _, g := range livecluster.MergeForbidden(gaps) {
		switch {
		case effect.IsFailedDownload(g), g.Code == effect.UnrecognizedIstiodCode:
			l.always = append(l.always, g)
		case g.Kind == result.Unread, g.Blocking():
			l.blocking = append(l.blocking, g)
		case g.Topic == effect.AssumedJWKSTopic: // too small to affect the summary's figures
		case g.Topic == effect.AssumedValuesTopic: // listed with --all
		case g.Topic != "":
			l.byTopic[g.Topic]++
		case !g.Beside && (g.Kind != result.Assumed || g.Counted):
			l.others = append(l.others, g)
		}
	}
	return l
}

// summarizeLimitations writes one section that states each kind of limitation once.
func summarizeLimitations(w *textui.Printer, a *result.Audit, hasRecommendedOn bool) {
	l := limitationsOf(a.Gaps)
	invalid := unreadOf(a.Diagnostics, nil)
	uncounted := uncountedText(a, hasRecommendedOn)
	usage := costtext.UsageLimitation(a)
	if len(invalid)+len(l.always)+len(l.blocking)+len(l.byTopic)+len(l.others)+len(a.Idle) == 0 && uncounted+usage == "" {
		return
	}
	p := w.Section(gapsHeading + " (use --all for details)")
	printGroup := func(group []result.Gap) { printAlikeGaps(p, group, false) }
	if len(invalid) > 0 {
		text := invalid[0].line()
		if len(invalid) > 1 {
			text += " (and " + count(len(invalid)-1, "more error", "more errors") + ")"
		}
		p.Headline(gapStyles[result.Unread], gapLabels[result.Unread], text)
	}
	for _, group := range alikeGaps(l.always) {
		printGroup(group)
	}
	printFirst(p, alikeGaps(l.blocking), false, gapRows, printGroup)
	l.printMissingSources(p)
	l.printAssumptions(p)
	printFirst(p, alikeGaps(l.others), false, otherGapRows, printGroup)
	if uncounted != "" {
		p.Text(uncounted)
	}
	if len(a.Idle) > 0 {
		p.Text("no effect: " + idleSummary(a.Idle))
	}
	if usage != "" {
		p.Text(usage)
	}
}

// printLimitations writes the section in more detail than summarizeLimitations.
func printLimitations(w *textui.Printer, a *result.Audit, all bool) {
	printGaps(w, a.Gaps, all)
	switch usage := costtext.UsageLimitation(a); {
	case usage == "":
	case len(a.Gaps) == 0:
		w.Section(gapsHeading).Text(usage)
	default:
		w.Indent().Text(usage)
	}
}

// idleSummary names one resource and counts the others. It prefers a resource that makes requests fail.
func idleSummary(idle []result.Idle) string {
	failing := slices.DeleteFunc(slices.Clone(idle), func(i result.Idle) bool { return i.Fails == "" })
	names := distinct(mapped(slices.Concat(failing, idle), idleName))
	if len(failing) > 0 {
		names[0] += " (requests fail: " + failing[0].Fails + ")"
	}
	return listText(names, 1)
}

// lacksSources reports whether a chart or source was not read.
func (l limitations) lacksSources() bool {
	missing := l.byTopic[effect.NotDownloadedTopic] + l.byTopic[effect.OtherRepositoryTopic] + l.byTopic[effect.UnreleasedChartTopic]
	return missing > 0 || slices.ContainsFunc(l.always, effect.IsFailedDownload)
}

func (l limitations) printMissingSources(p *textui.Printer) {
	const label, listReleases = "not analyzed:", `. List deployed charts under "releases".`
	if n := l.byTopic[effect.NotDownloadedTopic]; n > 0 {
		p.Headline(textui.Warning, label, count(n, "remote chart or resource", "remote charts or resources")+". Add --allow-network.")
	}
	if n := l.byTopic[effect.OtherRepositoryTopic]; n > 0 {
		sources := count(n, "source in another repository", "sources in other repositories")
		p.Headline(textui.Warning, label, sources+". Pass this input and each checkout with -f.")
	}
	charts := func(n int) string { return count(n, "chart", "charts") + " without a release" }
	omitted := l.byTopic[effect.UnreleasedChartTopic]
	withDefaults := l.byTopic[effect.DefaultValuesTopic]
	switch {
	case omitted > 0 && withDefaults > 0:
		p.Headline(textui.Warning, label, charts(omitted)+" ("+count(withDefaults, "more uses", "more use")+" default values)"+listReleases)
	case omitted > 0:
		p.Headline(textui.Warning, label, charts(omitted)+listReleases)
	case withDefaults > 0:
		p.Text("assumed: default values for " + charts(withDefaults) + listReleases)
	}
}

func (l limitations) printAssumptions(p *textui.Printer) {
	var counts []string
	add := func(topic result.GapTopic, noun string) {
		if n := l.byTopic[topic]; n > 0 {
			counts = append(counts, count(n, noun, noun+"s"))
		}
	}
	add(effect.AssumedGatewayTopic, "gateway")
	add(effect.AssumedServiceTopic, "Service")
	if len(counts) > 0 {
		p.Text("assumed: " + strings.Join(counts, ", "))
	}
}

// uncountedText describes what --on would add. It is empty if the input has a cluster's pods, or if the report has already said so.
func uncountedText(a *result.Audit, hasRecommendedOn bool) string {
	hasOperators := slices.ContainsFunc(a.Uncounted, isFromOperator)
	hasOnlyManifests := a.Mesh.Proxies > 0 && a.Mesh.Assumed == a.Mesh.Proxies
	switch {
	case hasOperators && hasRecommendedOn:
		return "not counted: any pods that operators create"
	case hasOperators:
		return "not counted: anything outside these manifests, such as pods that operators create. Add --on live."
	case hasOnlyManifests && !hasRecommendedOn:
		return "not counted: anything outside these manifests. Add --on live."
	}
	return ""
}

func isFromOperator(u result.Uncounted) bool { return u.Reason == result.CreatedByOperator }

// idleName includes the field, because the rest of the resource can have an effect.
func idleName(i result.Idle) string { return strings.TrimSpace(refName(i.Object) + " " + i.Field) }
