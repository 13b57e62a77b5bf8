package sizereport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/report/htmlreport"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// Headings that the text and HTML reports share.
const (
	riskHeading    = "What the new Sidecars would do to requests that are not in the traffic data"
	notesHeading   = "Other ways to reduce configuration (each saving is calculated separately)"
	skippedHeading = "Proposals skipped as unsafe"
	nextHeading    = "Next steps"
)

func verdict(r *suggest.Report) htmlreport.Message {
	selected, available := r.Selected, r.Available
	subject := textui.Count(selected.Sidecars, "Sidecar", "Sidecars")
	sizes := fmt.Sprintf("(%s to %s)", textui.Bytes(r.Bytes), textui.Bytes(r.Bytes-selected.Saving.Bytes))
	var m htmlreport.Message
	switch {
	case available.Sidecars == 0 && len(r.Skipped) > 0:
		m.Text = "No safe Sidecar changes to propose."
	case available.Sidecars == 0:
		m.Text = "No Sidecar changes to propose."
	case selected.Sidecars == 0:
		m.Text = "No Sidecar change would reduce proxy configuration by 1% or more. Use --all to list smaller savings."
	case selected.Saving.Bytes <= 0:
		m.Text = fmt.Sprintf("%s would add %s of proxy configuration.", subject, textui.Bytes(-selected.Saving.Bytes))
	case r.Traffic == nil:
		m.Text = fmt.Sprintf("%s could save up to %s of proxy memory, and cut proxy configuration by up to %s %s.",
			subject, textui.Memory(selected.Saving.ProxyMemory), percent(selected.Saving.Bytes, r.Bytes), sizes)
	default:
		m.Text = fmt.Sprintf("%s would save %s of proxy memory, and cut proxy configuration by %s %s.",
			subject, textui.Memory(selected.Saving.ProxyMemory), percent(selected.Saving.Bytes, r.Bytes), sizes)
	}
	if selected.Sidecars > 0 && available.Sidecars > selected.Sidecars && available.Saving.Bytes > 0 {
		m.Text += fmt.Sprintf(" Applying all %d available Sidecars (use --all to list) would cut proxy configuration by %s.",
			available.Sidecars, percent(available.Saving.Bytes, r.Bytes))
	}
	if len(r.Missing) > 0 {
		m.Style, m.Label, m.Text = textui.Error, "MISSING HOSTS:", missingText(r)+" "+m.Text
	}
	if incomplete(r) {
		m.Style, m.Label, m.Text = textui.Warning, "INCOMPLETE:", incompleteText+" "+m.Text
	}
	return m
}

const incompleteText = "part of the input could not be read or analyzed."

func incomplete(r *suggest.Report) bool {
	return slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Blocking() }) ||
		slices.ContainsFunc(r.Diagnostics, func(d result.Diagnostic) bool { return d.Blocking() })
}

func missingText(r *suggest.Report) string {
	return "Existing Sidecars omit " + textui.Count(len(r.Missing), "observed client-host pair.", "observed client-host pairs.")
}

func alerts(r *suggest.Report) []htmlreport.Message {
	var out []htmlreport.Message
	switch t := r.Traffic; {
	case t == nil:
		out = append(out, htmlreport.Message{
			Style: textui.Warning, Label: "No traffic data:", Text: "the proposed Sidecars import only the hosts that the manifests refer to, " +
				"and might omit hosts that are in use.",
		})
	case len(r.Proposals) > 0 && !incomplete(r):
		text := "routes, clusters and endpoints stay the same for "
		if unchanged := max(t.Matched-len(r.Missing), 0); unchanged < t.Pairs {
			text += textui.Number(unchanged) + " of "
		} else if t.Pairs > 1 {
			text += "all "
		}
		text += textui.Count(t.Pairs, "observed client-host pair.", "observed client-host pairs.")
		if t.WithoutSidecar > 0 {
			text += " For " + textui.Count(t.WithoutSidecar, "pair", "pairs") +
				", the client has no sidecar (as in ambient mode), so Sidecar resources do not apply."
		}
		if unmatched := t.Pairs - t.Matched - t.WithoutSidecar; unmatched > 0 {
			text += " For " + textui.Count(unmatched, "pair", "pairs") + ", the client or the host is not in the analyzed mesh."
		}
		out = append(out, htmlreport.Message{Style: textui.Success, Label: "Verified:", Text: text})
	}
	for _, text := range r.Warnings {
		out = append(out, htmlreport.Message{Style: textui.Warning, Label: "Warning:", Text: text})
	}
	return out
}

func missingFindings(r *suggest.Report) []textui.Finding {
	var out []textui.Finding
	for _, m := range r.Missing {
		out = append(out, textui.Finding{
			Style: textui.Error, Label: "error[MA3008]", Headline: "Sidecar does not import " + m.Host,
			Location: strings.TrimSpace(m.Sidecar.Source.String() + "  " + refText(m.Sidecar)),
			Notes:    []textui.Note{{Label: "impact", Text: "Requests from " + m.Client + " bypass mesh routing and mTLS, or are blocked."}},
		})
	}
	return out
}

func noteFindings(r *suggest.Report) []textui.Finding {
	var out []textui.Finding
	for _, n := range r.Notes {
		saving := fmt.Sprintf("%s of proxy configuration in total, and %s of memory per istiod pod",
			textui.Bytes(n.Saving.Bytes), memory(n.Saving))
		notes := []textui.Note{{Label: "saves", Text: saving}}
		for _, step := range n.Steps {
			notes = append(notes, textui.Note{Label: "change", Text: step})
		}
		out = append(out, textui.Finding{Headline: n.Title, Notes: append(notes, textui.Note{Label: "risk", Text: n.Risk})})
	}
	return out
}

var outcomeTexts = map[suggest.Outcome]string{
	suggest.Misrouted:   "requests are sent to a different service on the same port",
	suggest.Unresolved:  "Istio's DNS proxy no longer resolves the host name",
	suggest.Blocked:     "blocked by REGISTRY_ONLY (HTTP 502 or a closed connection)",
	suggest.Reset:       "the connection is reset, because the server requires mTLS",
	suggest.EgressProxy: "requests are sent to the host in the Sidecar's outboundTrafficPolicy.egressProxy",
	suggest.Passthrough: "requests pass through without mTLS or routing rules",
}

func memory(s suggest.Saving) string { return fmt.Sprintf("%.1f MiB", float64(s.IstiodMemory)/(1<<20)) }

func proposalName(p *suggest.Proposal) string { return p.Object.Namespace + "/" + p.Object.Name }

func action(p *suggest.Proposal) string {
	if p.Update {
		return "update"
	}
	return "create"
}

// nextSteps returns the instructions. command repeats the user's command line without its output format.
func nextSteps(r *suggest.Report, command string) []textui.Note {
	switch {
	case len(r.Proposals) == 0 || incomplete(r):
		return nil
	case r.Traffic == nil:
		return []textui.Note{
			{Label: "1.", Text: "Export the observed traffic from Prometheus:",
				Code: "kubectl mesh-audit suggest --print-query |\n" +
					`  curl -fsS "$PROMETHEUS/api/v1/query" --data-urlencode query@- > traffic.json`},
			{Label: "2.", Text: "Generate Sidecars that are checked against the exported traffic:", Code: command + " --traffic traffic.json"},
		}
	}
	return []textui.Note{
		{Label: "1.", Text: "Write the Sidecars to a file, review them and apply them:", Code: command + " -o yaml > sidecars.yaml"},
		{Label: "2.", Text: "Watch this Prometheus query afterward. " +
			"A new or faster-growing series means that a Sidecar omits a host that is in use:",
			Code: r.WatchQuery},
	}
}
