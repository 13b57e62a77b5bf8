package sizereport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// LeadsWithPlan reports whether the plan replaces the ranking. Missing hosts come first, and the ranking explains a lack of proposals.
func LeadsWithPlan(r *suggest.Report) bool {
	hasChanges := r.Plan != nil && len(r.Plan.Steps)+len(r.Proposals) > 0
	return hasChanges && len(r.Missing) == 0 && !incomplete(r)
}

func isPlanned(r *suggest.Report, kind suggest.StepKind) bool {
	return LeadsWithPlan(r) && slices.ContainsFunc(r.Plan.Steps, func(s suggest.PlanStep) bool { return s.Kind == kind })
}

// unplanned omits the gateway cluster filter if the plan describes it.
func unplanned(r *suggest.Report, notes []suggest.Note) []suggest.Note {
	return slices.DeleteFunc(slices.Clone(notes), func(n suggest.Note) bool {
		return n.Kind == suggest.GatewayClusterFilter && isPlanned(r, suggest.FilterGateways)
	})
}

func skippedChanges(r *suggest.Report) []suggest.Skipped {
	if LeadsWithPlan(r) {
		return slices.Concat(r.Skipped, r.Plan.Skipped)
	}
	return r.Skipped
}

func leadingVerdict(r *suggest.Report) htmlreport.Message {
	if !LeadsWithPlan(r) {
		return verdict(r)
	}
	now, left := r.Plan.Now, r.Plan.Left()
	if len(r.Plan.Steps) == 0 {
		return htmlreport.Message{Text: fmt.Sprintf("No step is left. Proxies receive %s of configuration, and need %s of memory.",
			textui.Bytes(now.Bytes), textui.Memory(now.ProxyMemory))}
	}
	effect := "cut proxy configuration by " + percent(now.Bytes-left.Bytes, now.Bytes)
	memory := "proxy memory"
	if left.Bytes > now.Bytes { // because of --access-logs
		effect = "enlarge proxy configuration by " + percent(left.Bytes-now.Bytes, now.Bytes)
	}
	if left.Bytes > now.Bytes || left.ProxyMemory > now.ProxyMemory {
		memory = "change proxy memory"
	}
	return htmlreport.Message{Text: fmt.Sprintf("%s would %s (%s to %s), and %s from %s to %s.",
		textui.Count(len(r.Plan.Steps), "step", "steps"), effect, textui.Bytes(now.Bytes), textui.Bytes(left.Bytes),
		memory, textui.Memory(now.ProxyMemory), textui.Memory(left.ProxyMemory))}
}

// planAlerts name the verified steps, and add the warnings of the next step that the report lacks.
func planAlerts(r *suggest.Report, isBrief bool) (out []htmlreport.Message) {
	steps := r.Plan.Steps
	if len(steps) == 0 {
		return nil
	}
	var verified []string
	for i := range steps {
		if steps[i].Verified {
			verified = append(verified, fmt.Sprint(i+1))
		}
	}
	subject := ""
	if last := len(verified) - 1; len(verified) < len(steps) && last > 0 {
		subject = "in steps " + strings.Join(verified[:last], ", ") + " and " + verified[last] + ", "
	} else if len(verified) < len(steps) {
		subject = "in step 1, "
	}
	out = append(out, htmlreport.Message{Style: textui.Success, Label: "Verified:", Text: subject + verifiedText(r, isBrief)})
	if sidecars := steps[0].Sidecars(); sidecars != nil {
		isKnown := func(m htmlreport.Message) bool { return slices.Contains(r.Warnings, m.Text) }
		out = append(out, slices.DeleteFunc(warningMessages(sidecars, suggest.MightOmitHost), isKnown)...)
	}
	return out
}

func stepName(i int, s *suggest.PlanStep) string { return fmt.Sprint(i+1, ". ", s.Title) }

// editsText shows who must approve a step.
func editsText(s *suggest.PlanStep) string {
	text := textui.Count(len(s.Namespaces), "namespace", "namespaces")
	if len(s.Namespaces) == 1 {
		text = s.Namespaces[0]
	}
	switch {
	case s.Kind != suggest.FilterGateways:
		return text
	case len(s.Namespaces) == 0:
		return "istiod"
	}
	return "istiod, " + text
}

func missedCallText(r *suggest.Report, s *suggest.PlanStep) string {
	listsSomeWorkloads := slices.ContainsFunc(r.Levels, func(l suggest.LevelSummary) bool { return l.OnlyIn != "" })
	switch {
	case s.MissedCall == suggest.Arrives:
		return "still arrives"
	case s.Kind == suggest.WorkloadSidecars, listsSomeWorkloads:
		return "can fail within a namespace"
	}
	return "can fail"
}

// printPlan prints the steps, and the next one in full. With --all, the other changes follow.
func (r *suggestPage) printPlan(p *textui.Printer) {
	steps := r.Plan.Steps
	r.printStepTable(p)
	r.printCauses(p)
	for i := range steps {
		if i == 0 || r.all {
			r.printPlanStep(p, i)
		}
	}
	if !r.all {
		if len(steps) > 1 {
			p.Text("Use --all for every step's commands, and for the other changes.")
		} else {
			p.Text("Use --all for the details, and for the other changes.")
		}
		return
	}
	p.Section("Each change on its own")
	printMessages(p, verdict(r.Report))
	r.printRanking(p)
	r.printDetails(p, 0)
	p.Blank()
	r.printRest(p)
}

func (r *suggestPage) printStepTable(p *textui.Printer) {
	steps := r.Plan.Steps
	if len(steps) == 0 {
		return
	}
	rows := [][]string{{"STEP", "EDITS", "LEFT", "MEMORY", "A CALL NOT IN THE DATA"}}
	for i := range steps {
		s := &steps[i]
		rows = append(rows, []string{
			stepName(i, s), editsText(s), textui.Bytes(s.Left.Bytes), textui.Memory(s.Left.ProxyMemory), missedCallText(r.Report, s),
		})
	}
	p.Table(rows, "MEMORY")
	if len(steps) > 1 && isPlanned(r.Report, suggest.FilterGateways) && !r.all {
		p.Text(filterRisk)
	}
}

func (r *suggestPage) printPlanStep(p *textui.Printer, i int) {
	s := &r.Plan.Steps[i]
	isDetailedBelow := r.all && s.Kind == suggest.NamespaceSidecars
	if i == 0 && s.Sidecars() != nil && !isDetailedBelow {
		risks := stepRisks(r.Report, s)
		printLines(p, riskHeading, risks, len(risks))
	}
	heading := fmt.Sprintf("Step %d: %s", i+1, s.Title)
	if i == 0 {
		heading = "Next: step 1." + r.command.afterward()
	}
	section := p.Section(heading)
	switch s.Kind {
	case suggest.HideServices:
		r.printHidingNote(section, s.Note())
		for _, note := range r.command.afterHiding(s.Note()) {
			printStep(section, note)
		}
	case suggest.FilterGateways:
		section.Notes(r.command.filterNotes(s.Note())...)
	case suggest.NamespaceSidecars, suggest.WorkloadSidecars:
		c := r.command.forStep(r.Plan, i)
		steps := c.planSteps(r.Report, s)
		if c.Demo { // it has one step, whose commands fit 80 columns only without the indentation of a list
			section.Text(steps[0].Text)
			section.Code(steps[0].Code)
			return
		}
		printSteps(section, numbered(steps), c)
		section.Text(c.undoText(s.Sidecars()))
	}
}

// stepRisks has what the Sidecars of a step do to unknown requests, the silent workloads, and the backtest of their level.
func stepRisks(r *suggest.Report, s *suggest.PlanStep) []string {
	lines := slices.Concat(outcomeLines(s.Sidecars()), silenceLines(s.Sidecars(), 1))
	i := slices.IndexFunc(r.Levels, func(l suggest.LevelSummary) bool { return l.Proposed })
	if s.Kind == suggest.WorkloadSidecars {
		i = len(r.Levels) - 1
	}
	if i >= 0 && r.Levels[i].Backtest != nil {
		lines = append(lines, backtestText(r, r.Levels[i])+".")
	}
	return lines
}

// overheadLines name the large causes that no change removes.
func overheadLines(r *suggest.Report) (lines []string) {
	for _, o := range r.Overheads {
		switch o.Kind {
		case suggest.LoggedRequests:
			lines = append(lines, "Access logs are "+percent(o.Bytes, o.LeftBytes)+" of what is left. The daily check needs the clients' logs.")
		case suggest.UndeclaredProtocols:
			lines = append(lines, "Undeclared port protocols cause "+upToPercent(o.Bytes, o.LeftBytes)+" of what is left. Set appProtocol in "+
				textui.Examples(o.Services, 1)+".")
		}
	}
	return lines
}
