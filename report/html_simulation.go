package report

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/htmlreport"
	"github.com/mesh-audit/mesh-audit/internal/textui"
)

// PodMemory returns the peak and the available memory in bytes of a pod with that many
// connections. istiod is an index in Simulation.Istiods.
type PodMemory func(istiod, connections int) (peak, available int64)

// SimulationHTML writes each istiod's connections and memory over time as a self-contained page.
// input describes the source of the mesh.
func SimulationHTML(out io.Writer, s *result.Simulation, input string, diagnostics []result.Diagnostic, memory PodMemory) error {
	page := &htmlreport.Page{Command: "capacity simulate", Subject: "Scenario: " + s.Event, Input: input, Verdict: simulationMessage(s)}
	blocking, limitations := htmlreport.Limitations(diagnostics, s.Gaps)
	if blocking.Tables[0].Len() > 0 {
		page.Verdict.Style, page.Verdict.Label = textui.Warning, "INCOMPLETE:"
	}
	page.Add(blocking)
	for i := range s.Istiods {
		istiod := &s.Istiods[i]
		for _, text := range istiod.Assumed {
			page.Alerts = append(page.Alerts, htmlreport.Message{Style: textui.Warning, Label: "Assumption:", Text: text})
		}
		section := timelineSection(istiod, func(connections int) (int64, int64) { return memory(i, connections) })
		if len(s.Istiods) > 1 {
			section.Title += " (revision " + istiod.Revision + ")"
		}
		page.Add(section)
	}
	if len(s.Istiods) == 1 {
		page.Stats = simulationStats(&s.Istiods[0])
	}
	var text strings.Builder
	if err := Simulation(&text, &result.Simulation{Event: s.Event, Istiods: s.Istiods}, ScopeOptions{Width: 120}); err != nil {
		return err
	}
	details := htmlreport.Listing{Title: "Text report", Code: text.String(), Open: true}
	page.Add(htmlreport.Section{Title: "Details", Listings: []htmlreport.Listing{details}}, limitations)
	return page.Write(out)
}

// simulationMessage describes the revision with the worst result.
func simulationMessage(s *result.Simulation) htmlreport.Message {
	worst, out := 0, htmlreport.Message{Text: "No proxy connects to istiod."}
	consider := func(severity int, style textui.Style, label, text string) {
		if severity > worst {
			worst, out = severity, htmlreport.Message{Style: style, Label: label, Text: text}
		}
	}
	for i := range s.Istiods {
		istiod := &s.Istiods[i]
		load := fmt.Sprintf("the busiest istiod pod reaches %s and has enough memory for %s connections.",
			textui.Count(istiod.Hottest, "connection", "connections"), textui.Number(istiod.Bears))
		switch {
		case istiod.Connections == 0:
		case istiod.After == 0:
			consider(5, textui.Error, "OUTAGE:", "no istiod pod is left, so proxies receive no more updates.")
		case istiod.Outgrown > 0:
			consider(4, textui.Error, "OUT OF MEMORY:", load)
		case istiod.Outage > 0:
			consider(3, textui.Warning, "OUTAGE:", "istiod is unavailable for "+timeText(istiod.Outage)+". Then "+load)
		case istiod.Hottest > istiod.Comfortable:
			consider(2, textui.Warning, "TIGHT:", fmt.Sprintf(
				"the busiest istiod pod reaches %s and uses more than 85%% of its memory. The pod runs out of memory above %s connections.",
				textui.Count(istiod.Hottest, "connection", "connections"), textui.Number(istiod.Bears)))
		default:
			consider(1, textui.Success, "OK:", load)
		}
	}
	return out
}

func simulationStats(s *result.Simulated) []htmlreport.Stat {
	balanced := "never"
	if s.Even != nil {
		balanced = timeText(s.Even.Median)
	}
	lowest := min(s.Pods, s.After)
	for _, m := range s.Curve {
		lowest = min(lowest, m.Pods)
	}
	pods := fmt.Sprintf("%d → %d", s.Pods, s.After)
	if lowest < min(s.Pods, s.After) {
		pods = fmt.Sprintf("%d → %d → %d", s.Pods, lowest, s.After)
	}
	return []htmlreport.Stat{
		{Label: "Connections", Value: textui.Number(s.Connections)},
		{Label: "Ready istiod pods", Value: pods},
		{Label: "Time until balanced", Value: balanced},
		{Label: "Rejected connection attempts", Value: textui.Number(s.Refused)},
	}
}

func timelineSection(s *result.Simulated, memory func(connections int) (peak, available int64)) htmlreport.Section {
	if s.After == 0 || s.Connections == 0 {
		return htmlreport.Section{}
	}
	const mebibyte = 1 << 20
	newSeries := func() []htmlreport.Series { return []htmlreport.Series{{Name: "Busiest pod"}, {Name: "Average pod"}} }
	peak, available := memory(s.Hottest)
	connections := &htmlreport.Timeline{
		Unit: "connections", Series: newSeries(), Peak: float64(s.Hottest),
		Limit: float64(s.Bears), LimitLabel: "Memory is exhausted above " + textui.Number(s.Bears),
	}
	used := &htmlreport.Timeline{
		Unit: "MiB", Series: newSeries(), Peak: float64(peak) / mebibyte,
		Limit: float64(available) / mebibyte, LimitLabel: memoryText(available) + " available",
	}
	table := htmlreport.NewTable("Connections and memory over time",
		"Time", "Ready pods", "Connections", "Connections on the busiest pod", "Peak memory of the busiest pod", "Rejected attempts")
	for _, m := range s.Curve {
		var bytes [2]int64
		for i, n := range []int{m.Hottest, m.Connections / max(m.Pods, 1)} {
			if m.Pods > 0 {
				bytes[i], _ = memory(n)
			}
			connections.Series[i].Points = append(connections.Series[i].Points, [2]float64{float64(m.Seconds), float64(n)})
			used.Series[i].Points = append(used.Series[i].Points, [2]float64{float64(m.Seconds), float64(bytes[i]) / mebibyte})
		}
		table.Add(htmlreport.Number(int64(m.Seconds), (time.Duration(m.Seconds)*time.Second).String()),
			htmlreport.Int(m.Pods), htmlreport.Int(m.Connections),
			htmlreport.Int(m.Hottest), htmlreport.Number(bytes[0], memoryText(bytes[0])), htmlreport.Int(m.Refused))
	}
	section := table.Section("Each value is the median of " +
		count(s.Runs, "simulation", "simulations") + ". Out-of-memory kills are not simulated.")
	section.Charts = []htmlreport.Chart{
		{Title: "Connections per pod", Finding: "The busiest pod reaches " + textui.Number(s.Hottest) + ".", Timeline: connections},
		{Title: "Memory per pod", Finding: "The busiest pod needs " + memoryText(peak) + " of " + memoryText(available) + ".", Timeline: used},
	}
	return section
}
