package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
)

// Capacity writes each revision's verdict, recommendations and inputs.
func Capacity(out io.Writer, c *result.Capacity, o ScopeOptions) error {
	parts := unreadParts(c.Gaps, o.Announced)
	for i := range c.Istiods {
		parts = append(parts, capacityParts(&c.Istiods[i], o.All, !o.All && needsNoAction(&c.Istiods[i]))...)
	}
	if !o.All {
		parts = append(parts, omittedParts(c)...)
	}
	return printParts(out, withoutApproval(parts, c.Gaps), c.Gaps, o)
}

// unreadParts starts a report with the missing permissions, unless they are already announced, and with the missing clusters.
func unreadParts(gaps []result.Gap, announced bool) (parts []part) {
	add := func(texts ...string) {
		parts = append(parts, part{style: textui.Warning, label: textui.Incomplete, texts: texts})
	}
	forbidden := slices.DeleteFunc(slices.Clone(gaps), func(g result.Gap) bool {
		return g.Kind != result.Unread || g.Code != livecluster.Forbidden
	})
	if len(forbidden) > 0 && !announced {
		add("you cannot read "+livecluster.DescribeKinds(forbidden)+". The results can be wrong.",
			"To print the roles that you need, run: kubectl mesh-audit rbac")
	}
	if slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Kind == result.Unread && g.Object.Kind == "Cluster" }) {
		add("a remote cluster could not be read, so the estimates are too low.")
	}
	return parts
}

// withoutApproval qualifies each passing verdict if part of the mesh was not read.
func withoutApproval(parts []part, gaps []result.Gap) []part {
	unread := slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Kind == result.Unread })
	for i := range parts {
		if p := &parts[i]; unread && p.style == textui.Success {
			p.style, p.label = textui.Warning, textui.Incomplete
			p.texts[0] = "for the resources that could be read, " + p.texts[0]
		}
	}
	return parts
}

// CapacityMarkdown writes the capacity report as Markdown.
func CapacityMarkdown(out io.Writer, c *result.Capacity) error {
	w := &errWriter{w: out}
	_, w.err = io.WriteString(out, simulatedParagraph(c.Simulated))
	w.markdown(unreadParts(c.Gaps, false))
	for i := range c.Istiods {
		w.markdown(withoutApproval(capacityParts(&c.Istiods[i], false, false), c.Gaps))
	}
	w.markdownGaps(c.Gaps)
	return w.err
}

func capacityParts(c *result.Istiod, all, brief bool) []part {
	if c.External {
		text := "istiod runs outside this cluster, so its memory cannot be checked."
		return []part{{style: textui.Warning, label: "NOT ANALYZED:", texts: []string{text}}, istiodLoad(c)}
	}
	parts := []part{capacityHeadline(c), istiodLoad(c)}
	if c.Verdict != result.NothingToJudge {
		parts = append(parts, scenarios(c.Cases))
	}
	if showsRecommendations(c, brief) {
		parts = append(parts, recommendations(c))
	}
	if c.Scraped != nil {
		parts = append(parts, scraped(c.Scraped))
	}
	if len(c.Conflicts) > 0 {
		parts = append(parts, conflicts(c.Conflicts))
	}
	if !brief {
		parts = append(parts, figures(c, all))
	}
	return parts
}

// ShowsRecommendations reports whether Capacity prints any recommendations without the option All.
// The result does not depend on them, so they can be computed afterward.
func ShowsRecommendations(c *result.Capacity) bool {
	return slices.ContainsFunc(c.Istiods, func(istiod result.Istiod) bool { return showsRecommendations(&istiod, needsNoAction(&istiod)) })
}

func showsRecommendations(c *result.Istiod, brief bool) bool {
	return !c.External && c.Verdict != result.NothingToJudge && (!brief || c.Scraped != nil)
}

// needsNoAction reports whether every scenario fits, and the user asked about no scenario or calibration.
func needsNoAction(c *result.Istiod) bool {
	fits := c.Verdict == result.Fits || c.Verdict == result.NothingToJudge
	notable := slices.ContainsFunc(c.Cases, func(s result.Case) bool { return s.Event || s.Beyond })
	return fits && !notable && c.Calibration == nil
}

// omittedParts follows a report that omits the recommendations of a revision.
func omittedParts(c *result.Capacity) []part {
	for i := range c.Istiods {
		if istiod := &c.Istiods[i]; istiod.Verdict == result.Fits && needsNoAction(istiod) && istiod.Scraped == nil {
			return []part{{texts: []string{istiod.Enough.NotLowered + ".", "For recommendations and the inputs of the estimate, use --all."}}}
		}
	}
	return nil
}

// scenarioLabels translates the case names of the JSON report for display.
var scenarioLabels = map[string]string{
	"now": "current", "the event": "what-if", "restart in the event": "what-if + restart", "pod lost in the event": "what-if + pod lost",
}

func scenarioLabel(c result.Case) string { return cmp.Or(scenarioLabels[c.Name], c.Name) }

// scenariosWith lists the what-if scenarios, or the others, that have a verdict.
func scenariosWith(cases []result.Case, verdict result.Verdict, whatIf bool) (labels []string) {
	for _, c := range cases {
		if c.Verdict == verdict && c.Event == whatIf {
			labels = append(labels, scenarioLabel(c))
		}
	}
	return labels
}

// memoryShortage describes the scenarios that are tight or do not fit.
func memoryShortage(cases []result.Case, verdict result.Verdict, whatIf bool) string {
	labels := scenariosWith(cases, verdict, whatIf)
	scenarios := fmt.Sprintf("in %s (%s).", count(len(labels), "scenario", "scenarios"), strings.Join(labels, ", "))
	isWithinError := func(c result.Case) bool {
		return c.Verdict == verdict && c.Event == whatIf && float64(c.Peak) <= 0.85*float64(c.Memory)
	}
	switch {
	case verdict != result.Tight:
		return "runs out of memory " + scenarios
	case slices.ContainsFunc(cases, isWithinError):
		return "might run out of memory " + scenarios + " Without measurements, the estimate needs a margin of 46%."
	}
	return "uses over 85% of its memory " + scenarios
}

func capacityHeadline(c *result.Istiod) part {
	name := "istiod"
	if c.Revision != "default" {
		name += " revision " + c.Revision
	}
	whatIf := slices.ContainsFunc(c.Cases, func(s result.Case) bool { return s.Event })
	worst := scenariosWith(c.Cases, c.Verdict, whatIf)
	var p part
	var text string
	switch c.Verdict {
	case result.NeverStarts:
		p.style, p.label, text = textui.Error, "DOES NOT START:", "cannot run with these settings."
	case result.NothingToJudge:
		p.style, p.label, text = textui.Warning, "NOT ANALYZED:", "has no sidecars or gateways in the input."
	case result.WillNotFit:
		p.style, p.label, text = textui.Error, "WILL NOT FIT:", memoryShortage(c.Cases, c.Verdict, whatIf)
	case result.Tight:
		p.style, p.label, text = textui.Warning, "TIGHT:", memoryShortage(c.Cases, c.Verdict, whatIf)
	case result.Fits:
		p.style, p.label, text = textui.Success, "OK:", fmt.Sprintf("has enough memory in all %d scenarios.", len(worst))
		if whatIf {
			text = fmt.Sprintf("has enough memory in all %d what-if scenarios.", len(worst))
		}
	}
	p.texts = []string{name + " " + text}
	for _, verdict := range []result.Verdict{result.WillNotFit, result.Tight} {
		if today := scenariosWith(c.Cases, verdict, false); whatIf && len(today) > 0 {
			p.texts = append(p.texts, "Without the what-if changes, istiod "+memoryShortage(c.Cases, verdict, false))
			break
		}
	}
	if c.Change != nil {
		p.texts = append(p.texts, capacityChangeText(c.Change))
	}
	for _, reason := range c.Never {
		p.texts = append(p.texts, reason+".")
	}
	if c.Pending != "" {
		p.texts = append(p.texts, c.Pending+".")
	}
	current := c.Settings.Memory.Value
	if i := slices.IndexFunc(c.Cases, func(s result.Case) bool { return s.Event && s.Memory != current }); i >= 0 {
		p.texts = append(p.texts, fmt.Sprintf("The what-if scenarios use %s of memory per pod. The other scenarios use %s.",
			memoryText(c.Cases[i].Memory), memoryText(current)))
	}
	p.assume(c.Assumed)
	return p
}

func capacityChangeText(c *result.CapacityChange) string {
	describe := func(g result.Growth, format func(int64) string) string {
		if format(g.Base) == format(g.Head) {
			return "stays at " + format(g.Head)
		}
		return "goes from " + format(g.Base) + " to " + format(g.Head)
	}
	return "With the change, the peak " + describe(c.Peak, memoryText) + ", and the configuration " + describe(c.Bytes, bytesText) + "."
}

func istiodLoad(c *result.Istiod) part {
	deployment := "istiod (not in the input)"
	if !c.Ref.IsZero() {
		deployment = c.Ref.Namespace + "/" + c.Ref.Name
	}
	p := part{texts: []string{fmt.Sprintf("%s, revision %s, Istio %s", result.InCluster(deployment, c.Cluster), c.Revision, c.Version)}}
	if n := int64(c.Load.Connections); n > 0 {
		p.texts = append(p.texts, fmt.Sprintf("%s, averaging %d clusters and %s of configuration each",
			count(c.Load.Connections, "proxy", "proxies"), c.Load.Names/n, bytesText(c.Load.Bytes/n)))
	}
	return p
}

func scenarios(cases []result.Case) part {
	p := part{
		title: "Memory on the busiest istiod pod",
		rows:  [][]string{{"SCENARIO", "PODS", "CONNECTIONS", "STEADY", "PEAK", "AVAILABLE", "RESULT"}},
	}
	var extrapolated []string
	for _, s := range cases {
		label := scenarioLabel(s)
		p.rows = append(p.rows, []string{
			label, fmt.Sprint(s.Pods), fmt.Sprint(s.Connections), memoryText(s.Quiet), memoryText(s.Peak), memoryText(s.Memory), string(s.Verdict),
		})
		if s.Text != "" {
			p.notes = append(p.notes, label+": "+s.Text+".")
		}
		if s.Beyond {
			extrapolated = append(extrapolated, label)
		}
	}
	if len(extrapolated) > 0 {
		p.notes = append(p.notes,
			"The memory estimates are based on measurements of istiod with up to 9,500 connections per pod, 20,000 endpoints, "+
				"and 10,000 endpoints in one Service. The following scenarios exceed that range, so their estimates are extrapolated: "+
				strings.Join(extrapolated, ", ")+".")
	}
	return p
}

func memoryAdvice(e *result.Enough) []string {
	request, limit := e.Request>>20, e.Limit>>20
	switch {
	case e.Unchanged:
		return []string{"Keep istiod's current memory settings.", e.NotLowered + "."}
	case e.NotLowered != "":
		return []string{fmt.Sprintf("Give istiod a memory request of %dMi, and no limit below %dMi.", request, limit), e.NotLowered + "."}
	case request == limit:
		return []string{fmt.Sprintf("A memory request and limit of %dMi are enough for istiod in every scenario.", limit)}
	}
	return []string{fmt.Sprintf("A memory request of %dMi and a limit of %dMi are enough for istiod in every scenario.", request, limit)}
}

func recommendations(c *result.Istiod) part {
	memory := memoryAdvice(&c.Enough)
	if c.Enough.Hindered != "" {
		memory = append(memory, "The cluster cannot currently provide the recommended memory. "+c.Enough.Hindered+".")
	}
	if n := c.Enough.Pods; n > int(c.Settings.Replicas.Value) {
		memory = append(memory, fmt.Sprintf("Alternatively, scale istiod to %d pods before the load increases.", n))
	}
	p := part{title: "Recommendations", steps: [][]string{memory}}
	for _, k := range c.Knobs {
		step := []string{k.Text + ".", knobSavings(k)}
		if k.Needs != "" {
			step = append(step, k.Needs+".")
		}
		p.steps = append(p.steps, step)
	}
	return p
}

func knobSavings(k result.Knob) string {
	if k.Memory < 0 {
		return "Uses " + memoryText(-k.Memory) + " more memory on the busiest istiod pod."
	}
	saved := []string{memoryText(k.Memory) + " on the busiest pod"}
	if k.Memory < 1<<20 {
		saved[0] = "less than 1 MiB on the busiest pod"
	}
	if k.CPU >= time.Millisecond.Seconds() {
		saved = append(saved, secondsText(k.CPU)+" of CPU per push")
	}
	if k.Bytes > 0 {
		saved = append(saved, bytesText(k.Bytes)+" of configuration")
	}
	if last := len(saved) - 1; last > 0 {
		return "Saves " + strings.Join(saved[:last], ", ") + " and " + saved[last] + "."
	}
	return "Saves " + saved[0] + "."
}

func measuredText(bytes int64) string {
	if bytes == 0 {
		return "unknown"
	}
	return memoryText(bytes)
}

func scraped(s *result.Scraped) part {
	p := part{title: "Current pod metrics", rows: [][]string{{"POD", "CONNECTIONS", "MEMORY", "PREDICTED", "PREDICTED PEAK"}}}
	for _, pod := range s.Pods {
		p.rows = append(p.rows, []string{
			pod.Name, fmt.Sprint(pod.Connections), measuredText(pod.Resident), memoryText(pod.Quiet), memoryText(pod.Peak),
		})
	}
	if slices.ContainsFunc(s.Pods, func(pod result.ScrapedPod) bool { return pod.Highest > 0 }) {
		p.rows[0] = slices.Insert(p.rows[0], 3, "7-DAY HIGH")
		for i, pod := range s.Pods {
			p.rows[i+1] = slices.Insert(p.rows[i+1], 3, measuredText(pod.Highest))
		}
	}
	balance := "balanced"
	if s.Uneven {
		balance = "unbalanced, probably after a restart or scaling"
	}
	p.notes = []string{fmt.Sprintf(
		"Proxy connections are %s. The number of connections per istiod pod varies by %s. "+
			"For comparison, the expected variation is %s if each proxy picks a pod at random.",
		balance, percentText(s.Variation), percentText(s.Floor))}
	if slices.ContainsFunc(s.Pods, func(pod result.ScrapedPod) bool { return pod.Resident > pod.Quiet }) {
		p.notes = append(p.notes, "Every scenario includes the memory that these pods use above the prediction.")
	}
	if slices.ContainsFunc(s.Pods, func(pod result.ScrapedPod) bool { return pod.Resident == 0 }) {
		p.notes = append(p.notes, "Memory is unknown where the metrics lack process_resident_memory_bytes. Use the server that scrapes istiod.")
	} else if !slices.ContainsFunc(s.Pods, func(pod result.ScrapedPod) bool { return 3*pod.Resident > 2*pod.Quiet }) {
		p.notes = append(p.notes, "All istiod pods use less than two thirds of the predicted memory. Run capacity fit to calibrate the model.")
	}
	return p
}

func conflicts(list []result.Conflict) part {
	p := part{title: "Scaling findings"}
	for _, c := range list {
		notes := []textui.Note{{Label: "cause", Text: c.Cause}}
		// Values has one YAML document per target. The chart has no top-level spec or metadata.
		for values := range strings.SplitSeq(c.Values, "---\n") {
			if strings.HasPrefix(values, "spec:") || strings.HasPrefix(values, "metadata:") {
				notes = append(notes, textui.Note{Label: "fix", Text: "Set these fields on the ScaledObject:", Code: values})
			} else if values != "" {
				notes = append(notes, textui.Note{Label: "fix", Text: "Set these values for the istiod Helm chart:", Code: values})
			}
		}
		p.findings = append(p.findings, textui.Finding{
			Style: textui.Warning, Label: "warning[" + c.Rule + "]", Headline: c.Message, Location: location(c.Object), Notes: notes,
		})
	}
	return p
}
