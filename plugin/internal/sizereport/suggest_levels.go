package sizereport

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

const cutOffHeading = "Cut off, had you applied them a week ago"

// levelName distinguishes host lists in only one namespace from host lists in all, if the report has both.
func levelName(r *suggest.Report, l suggest.LevelSummary) string {
	name := "--per " + string(l.Level)
	if l.OnlyIn != "" && !r.Levels[len(r.Levels)-1].Proposed {
		return name + " in " + l.OnlyIn
	}
	return name
}

// largerLevelText names a level that would save much more. A plan has that step, and proposals compare the levels by their risks.
func largerLevelText(r *suggest.Report) string {
	i := slices.IndexFunc(r.Levels, func(l suggest.LevelSummary) bool { return l.SavesMuchMore })
	if i < 0 || len(r.Proposals) > 0 || r.Plan != nil {
		return ""
	}
	l := r.Levels[i]
	estimate := "about "
	if r.Traffic == nil {
		estimate = "up to "
	}
	text := " --per " + string(l.Level) + " could cut proxy configuration by " + estimate +
		textui.Bytes(l.SavedBytes) + " (" + percent(l.SavedBytes, r.Bytes) + ")"
	if l.Level == suggest.PerWorkload {
		text += ", but can cut off new calls within a namespace"
	}
	return text + "."
}

// levelRows has the level, the number of Sidecars, the saving and the result of the backtest. It is empty if neither level saves anything.
func levelRows(r *suggest.Report) (rows [][]string) {
	if !slices.ContainsFunc(r.Levels, func(l suggest.LevelSummary) bool { return l.SavedBytes > 0 }) {
		return nil
	}
	for _, l := range r.Levels {
		name := levelName(r, l)
		saving := percent(max(l.SavedBytes, 0), r.Bytes)
		if l.Proposed {
			name += " (proposed)"
		} else if l.IsEstimate() {
			saving += " (est.)"
		}
		cutOff := "not tested"
		if l.Backtest != nil {
			cutOff = callCount(l.Backtest.CutOff)
		}
		rows = append(rows, []string{name, textui.Number(l.Sidecars), saving, cutOff})
	}
	return rows
}

func callCount(calls []suggest.Call) string {
	if len(calls) == 0 {
		return "no calls"
	}
	return textui.Count(len(calls), "call", "calls")
}

func callNames(calls []suggest.Call, most int) string {
	var names []string
	for _, c := range calls {
		names = append(names, c.Client+" to "+naming.ShortName(c.Host))
	}
	return textui.Examples(names, most)
}

func backtestText(r *suggest.Report, l suggest.LevelSummary) string {
	calls := callCount(l.Backtest.CutOff)
	if len(l.Backtest.CutOff) == 1 {
		calls = callNames(l.Backtest.CutOff, 1)
	}
	return "Applied a week ago, " + levelName(r, l) + " would have cut off " + calls
}

// levelNotes explain levelRows, with a limit on the names in each list.
func levelNotes(r *suggest.Report, most int) (notes []string) {
	if len(levelRows(r)) == 0 {
		return nil
	}
	for _, l := range r.Levels {
		level := levelName(r, l)
		if l.OnlyIn != "" {
			notes = append(notes, "Namespace "+l.OnlyIn+" has more than three quarters of the services, so its workloads get host lists by default.")
		}
		if b := l.Backtest; b != nil && len(b.CutOff) > 0 {
			notes = append(notes, "Applied a week ago, "+level+" would have cut off "+callNames(b.CutOff, most)+".")
		}
		if b := l.Backtest; b != nil && len(b.DeclaredOnly) > 0 {
			notes = append(notes, level+" would have kept "+callNames(b.DeclaredOnly, most)+" only because of today's manifests or other input.")
		}
		if len(l.HeldBack) > 0 {
			subject := textui.Count(len(l.HeldBack), "workload gained a host this week, and is", "workloads gained a host this week, and are")
			notes = append(notes, subject+" held back from "+level+": "+textui.Examples(l.HeldBack, most)+".")
		}
	}
	b := r.Levels[0].Backtest
	if b == nil {
		return append(notes, "The backtest needs 14 days from --prometheus or --save-traffic.")
	}
	if len(b.Untested) > 0 {
		notes = append(notes, "The backtest omits clients without 14 days of current data: "+textui.Examples(b.Untested, most)+".")
	}
	return append(notes, "The backtest checks the last 7 days against Sidecars from the earlier days. It cannot see unrecorded calls.")
}

// backtestLines has the saving and the measured risk of each level in one line.
func backtestLines(r *suggest.Report) (lines []string) {
	if len(levelRows(r)) == 0 {
		return nil
	}
	for _, l := range r.Levels {
		saving := percent(max(l.SavedBytes, 0), r.Bytes)
		level := levelName(r, l)
		text := level + " saves " + roughPercent(max(l.SavedBytes, 0), r.Bytes) + "."
		if l.Proposed {
			text = level + " (proposed) saves " + saving + "."
		}
		if l.Backtest != nil {
			text = backtestText(r, l) + " (saving: " + saving + ")."
		}
		lines = append(lines, text)
	}
	return lines
}

func printLevels(p *textui.Printer, r *suggest.Report, most int) {
	rows := levelRows(r)
	if len(rows) == 0 {
		return
	}
	p.Blank()
	p.Table(append([][]string{{"LEVEL", "SIDECARS", "SAVING", "CUT OFF IF APPLIED A WEEK AGO"}}, rows...))
	for _, note := range levelNotes(r, most) {
		p.Text(note)
	}
}

func levelSection(r *suggest.Report) htmlreport.Section {
	levels := htmlreport.NewTable("Saving and measured risk", "Level", "Sidecars", "Saving", cutOffHeading)
	for _, row := range levelRows(r) {
		levels.Add(htmlreport.Text(row[0]), htmlreport.Text(row[1]), htmlreport.Text(row[2]), htmlreport.Text(row[3]))
	}
	calls := htmlreport.NewTable("Calls that began in the last week", "Level", "Client", "Host", "With the Sidecars of a week ago")
	section := levels.Section(strings.Join(levelNotes(r, fewNames), " "))
	for _, l := range r.Levels {
		add := func(list []suggest.Call, outcome string) {
			for _, c := range list {
				calls.Add(htmlreport.Text(levelName(r, l)), htmlreport.Text(c.Client), htmlreport.Text(c.Host), htmlreport.Text(outcome))
			}
		}
		if l.Backtest != nil {
			add(l.Backtest.CutOff, "cut off")
			add(l.Backtest.DeclaredOnly, "kept only by a declared dependency")
		}
	}
	section.Tables = append(section.Tables, calls)
	return section
}

// ManifestSummary writes the risks of the Sidecars that -o yaml and --update produce.
func ManifestSummary(p *textui.Printer, r *suggest.Report) {
	if len(r.Proposals) == 0 {
		if r.HasRequestedLogs() {
			printLogAdvice(p, r)
		}
		return
	}
	printLevels(p, r, fewNames)
	risks := riskLines(r)
	printLines(p, riskHeading, risks, len(risks))
	p.Blank()
	printLogAdvice(p, r)
}
