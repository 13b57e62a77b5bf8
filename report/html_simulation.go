package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// PodMemory returns the peak and the available memory in bytes of a pod with that many
// connections. istiod is an index in Simulation.Istiods.
type PodMemory func(istiod, connections int) (peak, available int64)

// SimulationHTML writes each istiod's connections and memory over time as a self-contained page.
// input describes the source of the mesh.
func SimulationHTML(out io.Writer, s *result.Simulation, input string, diagnostics []result.Diagnostic, memory PodMemory) error {
	page := &htmlreport.Page{Command: "capacity simulate", Subject: "Scenario: " + s.Event, Input: input}
	page.Verdict, page.Alerts = simulationMessages(s)
	blocking, limitations := htmlreport.Limitations(diagnostics, s.Gaps)
	isIncomplete := blocking.Tables[0].Len() > 0
	if isIncomplete && page.Verdict.Style == textui.Error {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: textui.Warning, Label: "INCOMPLETE:", Text: incompleteText + "."})
	} else if isIncomplete {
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

// simulationMessages returns the first line of the text report for each revision. The worst one is the verdict.
func simulationMessages(s *result.Simulation) (verdict htmlreport.Message, others []htmlreport.Message) {
	if len(s.Istiods) == 0 {
		return htmlreport.Message{Text: "No proxy connects to istiod."}, nil
	}
	severity := func(istiod result.Simulated) int {
		return slices.Index([]bool{
			istiod.Connections > 0 && istiod.After == 0, istiod.Outgrown > 0, istiod.Outage > 0, istiod.Hottest > istiod.Comfortable,
			istiod.Connections > 0 && istiod.Even == nil, istiod.Connections > 0, true,
		}, true)
	}
	istiods := slices.Clone(s.Istiods)
	slices.SortStableFunc(istiods, func(a, b result.Simulated) int { return severity(a) - severity(b) })
	for i := range istiods {
		style, label := simulationLabel(&istiods[i])
		others = append(others, htmlreport.Message{Style: style, Label: label, Text: simulated(s.Event, &istiods[i]).texts[0]})
	}
	return others[0], others[1:]
}

func simulationLabel(s *result.Simulated) (textui.Style, string) {
	switch {
	case s.Connections == 0:
	case s.After == 0:
		return textui.Error, "OUTAGE:"
	case s.Outgrown > 0:
		return textui.Error, "OUT OF MEMORY:"
	case s.Outage > 0 || s.Hottest > s.Comfortable:
		return textui.Warning, "WARNING:"
	}
	return textui.Plain, ""
}

// busiestPodStat compares the peak with what the pod's memory allows.
func busiestPodStat(s *result.Simulated) htmlreport.Stat {
	stat := htmlreport.Stat{
		Label: "Connections on the busiest pod", Value: textui.Number(s.Hottest), Detail: "Its memory allows " + textui.Number(s.Bears),
	}
	if s.Outgrown > 0 {
		stat.Style = textui.Error
	} else if s.Hottest > s.Comfortable {
		stat.Style = textui.Warning
	}
	return stat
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
		busiestPodStat(s),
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
