package sizereport

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// Headings that the text and HTML reports share.
const (
	riskHeading    = "What the Sidecars would do to requests that are not in the traffic data"
	notesHeading   = "How to make the other changes"
	unusedHeading  = "Imported hosts that you can remove"
	rankingNote    = "Each saving assumes that no other change is applied."
	skippedHeading = "Proposals skipped as unsafe"
	nextHeading    = "Next steps"
)

func verdict(r *suggest.Report) htmlreport.Message {
	selected, available := r.Selected, r.Available
	subject := r.SidecarCount()
	sizes := fmt.Sprintf("(%s to %s)", textui.Bytes(r.Bytes), textui.Bytes(r.Bytes-selected.Saving.Bytes))
	var m htmlreport.Message
	switch {
	case available.Sidecars == 0 && len(r.Skipped) > 0:
		m.Text = "No safe Sidecar changes to propose."
	case available.Sidecars == 0:
		m.Text = "No Sidecar changes to propose."
	case selected.Saving.Bytes == 0 && selected.Saving.PushBytesPerSecond > 0:
		m.Text = subject + " would reduce the configuration of short-lived pods, none of which is running now."
	case selected.Saving.Bytes <= 0:
		m.Text = fmt.Sprintf("%s would add %s of proxy configuration.", subject, textui.Bytes(-selected.Saving.Bytes))
	case r.Traffic == nil:
		m.Text = fmt.Sprintf("%s could save up to %s of proxy memory, and cut proxy configuration by %s %s.",
			subject, textui.Memory(selected.Saving.ProxyMemory), upToPercent(selected.Saving.Bytes, r.Bytes), sizes)
	default:
		m.Text = fmt.Sprintf("%s would save %s of proxy memory, and cut proxy configuration by %s %s.",
			subject, textui.Memory(selected.Saving.ProxyMemory), percent(selected.Saving.Bytes, r.Bytes), sizes)
	}
	m.Text += accessLogCostText(r) + largerLevelText(r)
	if selected.Sidecars > 0 && available.Sidecars > selected.Sidecars && available.Saving.Bytes > 0 {
		m.Text += fmt.Sprintf(" Applying all %d available Sidecars (omit --top to list) would cut proxy configuration by %s.",
			available.Sidecars, percent(available.Saving.Bytes, r.Bytes))
	}
	if len(r.Missing) == 0 && len(r.Ranking) > 0 && r.Ranking[0].Kind != suggest.Sidecars && pushSavingText(r) == "" {
		m.Text = fmt.Sprintf("%s to cut proxy configuration by %s. %s", r.Notes[0].Title, percent(r.Notes[0].Saving.Bytes, r.Bytes), m.Text)
	}
	if r.HasOnlyGateways() {
		m.Text = gatewayVerdict(r)
	}
	m.Text = pushSavingText(r) + m.Text
	if len(r.Missing) > 0 {
		m.Style, m.Label, m.Text = textui.Error, "MISSING HOSTS:", missingText(r)+" "+m.Text
	}
	if incomplete(r) {
		m.Style, m.Label, m.Text = textui.Warning, textui.Incomplete, incompleteText+" "+m.Text
	}
	return m
}

// accessLogCostText corrects the saving of the Sidecars for the access log settings that the report advises with them.
func accessLogCostText(r *suggest.Report) string {
	net := r.SavingWithAccessLogs
	if net == nil || r.Selected.Saving.Bytes <= 0 {
		return ""
	}
	const subject = " With --access-logs, "
	size := textui.Bytes(r.Bytes - net.Bytes)
	if net.Bytes <= 0 {
		return subject + "the configuration grows to " + size + " instead."
	}
	saved := textui.Memory(max(net.ProxyMemory, 0)) + " and " + percent(net.Bytes, r.Bytes)
	return subject + "the savings are " + saved + " (to " + size + ")."
}

const incompleteText = "part of the input could not be read or analyzed."

func incomplete(r *suggest.Report) bool {
	return slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Blocking() }) ||
		slices.ContainsFunc(r.Diagnostics, func(d result.Diagnostic) bool { return d.Blocking() })
}

func missingText(r *suggest.Report) string {
	return "Existing Sidecars omit " + textui.Count(len(r.Missing), "client-host pair in use.", "client-host pairs in use.")
}

// alerts are what a reader must know before the changes: what was verified, and which hosts the Sidecars might omit.
func alerts(r *suggest.Report, isBrief bool) []htmlreport.Message {
	var out []htmlreport.Message
	switch t := r.Traffic; {
	case r.HasOnlyGateways() && (t == nil || len(r.Notes) == 0): // routes decide what a gateway needs
	case t == nil:
		out = append(out, htmlreport.Message{
			Style: textui.Warning, Label: "No traffic data:", Text: "these changes keep the hosts that the manifests refer to, " +
				"but might hide other hosts that are in use.",
		})
	case LeadsWithPlan(r):
		out = planAlerts(r, isBrief)
	case len(r.Proposals)+len(r.Notes) > 0 && !incomplete(r):
		out = append(out, htmlreport.Message{Style: textui.Success, Label: "Verified:", Text: verifiedText(r, isBrief)})
	}
	if r.HasOnlyGateways() {
		return out
	}
	return append(out, warningMessages(r, suggest.MightOmitHost)...)
}

func verifiedText(r *suggest.Report, isBrief bool) string {
	t := r.Traffic
	text := "routes, clusters and endpoints stay the same for "
	added := slices.DeleteFunc(slices.Clone(r.Missing), func(m suggest.MissingHost) bool { return m.Declared })
	if unchanged := max(t.Matched-len(added), 0); unchanged < t.Pairs {
		text += textui.Number(unchanged) + " of "
	} else if t.Pairs > 1 {
		text += "all "
	}
	text += textui.Count(t.Pairs, "observed client-host pair.", "observed client-host pairs.")
	unmatched := t.Pairs - t.Matched - t.WithoutSidecar
	unread := "Secrets or code"
	if r.ConfigMapsUnread {
		unread = "ConfigMaps, " + unread
	}
	if isBrief {
		return text + otherPairsText(t.WithoutSidecar, unmatched) + " Hosts found only in " + unread + " are omitted."
	}
	if t.WithoutSidecar > 0 {
		text += " For " + textui.Count(t.WithoutSidecar, "pair", "pairs") +
			", the client has no sidecar (as in ambient mode), so Sidecar resources do not apply."
	}
	if unmatched > 0 {
		text += " For " + textui.Count(unmatched, "pair", "pairs") + ", the client or the host is not in the analyzed mesh."
	}
	return text + " Hosts that your resources name are kept too, but not unobserved hosts that appear only in " + unread + "."
}

// otherPairsText counts the observed pairs that were not verified.
func otherPairsText(withoutSidecar, unmatched int) string {
	var counts []string
	if withoutSidecar > 0 {
		counts = append(counts, textui.Count(withoutSidecar, "has no sidecar", "have no sidecar"))
	}
	if unmatched > 0 {
		counts = append(counts, textui.Count(unmatched, "is not in the input", "are not in the input"))
	}
	if len(counts) == 0 {
		return ""
	}
	return " " + strings.Join(counts, "; ") + "."
}

func warningMessages(r *suggest.Report, kinds ...suggest.WarningKind) (out []htmlreport.Message) {
	for _, kind := range kinds {
		for _, text := range r.WarningsOf(kind) {
			out = append(out, htmlreport.Message{Style: textui.Warning, Label: "Warning:", Text: text})
		}
	}
	return out
}

func missingFindings(r *suggest.Report) []textui.Finding {
	var out []textui.Finding
	for _, m := range r.Missing {
		style, label, headline := textui.Error, "error[MA3008]", "Sidecar does not import "+m.Host
		impact := "Requests from " + m.Client + " bypass mesh routing and mTLS, or are blocked."
		if m.Provider != "" {
			impact = "The proxy of " + m.Client + " cannot reach its " + m.Provider + ", so " + m.Consequence + "."
		} else if m.Declared {
			style, label = textui.Warning, "warning[MA3013]"
			headline = m.Client + " names " + m.Host + ", which " + refText(m.Sidecar) + " does not import"
		}
		out = append(out, textui.Finding{
			Style: style, Label: label, Headline: headline,
			Location: strings.TrimSpace(m.Sidecar.Source.String() + "  " + refText(m.Sidecar)),
			Notes:    []textui.Note{{Label: "impact", Text: impact}},
		})
	}
	return out
}

func hidingHeading(n *suggest.Note) string {
	return n.Title + " (calls from sidecars still arrive, as passthrough)"
}

// noteFindings omits the change that hides unused Services, which has its own section.
func noteFindings(changes []suggest.Note, c Commands) []textui.Finding {
	var out []textui.Finding
	for _, n := range changes {
		if n.HidesUnused() {
			continue
		}
		var notes []textui.Note
		for _, step := range n.Steps {
			notes = append(notes, textui.Note{Label: "change", Text: step})
		}
		notes = append(notes, textui.Note{Label: "risk", Text: n.Risk})
		if len(n.PreviewFlags) > 0 && c.Preview != "" {
			notes = append(notes, textui.Note{Label: "check", Text: "Preview the change:", Code: c.Preview + " " + shell.Join(n.PreviewFlags...)})
		}
		out = append(out, textui.Finding{Headline: n.Title, Notes: notes})
	}
	return out
}

var evidenceTexts = map[suggest.Evidence]string{
	suggest.ObservedTraffic: "traffic verified", suggest.ConfiguredRoutes: "routes verified", suggest.ClientsUnknown: "clients unknown",
}

func unusedText(u suggest.UnusedHosts) string {
	return u.Sidecar.Namespace + "/" + u.Sidecar.Name + " imports " + textui.Count(len(u.Hosts), "host", "hosts") + " with no observed traffic"
}

// omittedHosts returns the hosts to which an unobserved request has an outcome, with the Sidecars that omit each.
func omittedHosts(r *suggest.Report, outcome suggest.Outcome) (hosts []string, omittedBy map[string][]string) {
	omittedBy = map[string][]string{}
	for i := range r.Proposals {
		name := proposalName(&r.Proposals[i])
		for _, risk := range r.Proposals[i].Risks {
			for j := 0; risk.Outcome == outcome && j < len(risk.Names); j++ {
				omittedBy[risk.Names[j]] = append(omittedBy[risk.Names[j]], name)
			}
		}
	}
	return slices.Sorted(maps.Keys(omittedBy)), omittedBy
}

var outcomeTexts = map[suggest.Outcome]string{
	suggest.Misrouted:   "requests are sent to a different service on the same port",
	suggest.Unresolved:  "Istio's DNS proxy no longer resolves the host name",
	suggest.Blocked:     "blocked by REGISTRY_ONLY (HTTP 502 or a closed connection)",
	suggest.Reset:       "the connection is reset, because the server requires mTLS",
	suggest.EgressProxy: "requests are sent to the host in the Sidecar's outboundTrafficPolicy.egressProxy",
	suggest.Passthrough: "requests pass through without mTLS or routing rules",
}

// memory rounds istiod's saving to whole MiB and two significant digits, because the estimate is rough (docs/accuracy.md).
func memory(s suggest.Saving) string {
	mebibytes := float64(s.IstiodMemory) / (1 << 20)
	if math.Abs(mebibytes) < 1 {
		return "<1 MiB"
	}
	step := max(1, math.Pow10(int(math.Log10(math.Abs(mebibytes)))-1))
	return fmt.Sprintf("~%.0f MiB", math.Round(mebibytes/step)*step)
}

func proposalName(p *suggest.Proposal) string { return p.Object.Namespace + "/" + p.Object.Name }

func action(p *suggest.Proposal) string {
	if p.Update {
		return "update"
	}
	return "create"
}
