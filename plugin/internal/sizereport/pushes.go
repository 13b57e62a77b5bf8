package sizereport

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

const (
	pushRows = 8
	// negligibleRate is the traffic, in bytes per second, below which no cause is worth naming.
	negligibleRate = 100
)

// PushesText writes the causes of istiod's pushes. The command ranks the remedies.
func PushesText(p *textui.Printer, r *pushes.Report, command string, all bool) error {
	if result.LeftOut(r.Diagnostics) || slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Blocking() }) {
		p.Headline(textui.Warning, textui.Incomplete, incompleteText)
	}
	now := r.Present()
	p.Paragraph(loadText(r))
	shift := unnamedShift(r)
	if shift != nil {
		p.Paragraph(shiftText(shift, r.Earlier))
	}
	switch {
	case r.WithoutMesh && len(now.Causes) > 0:
		p.Paragraph("The most frequent cause is " + frequencyText(&now.Causes[0]) + ".")
	case isNegligible(r):
		p.Paragraph("That is almost no traffic, so there is nothing to reduce.")
	case now.EstimatedBytesPerSecond > 0:
		p.Paragraph(mainCauseText(&now.Causes[0]))
	}
	if r.Earlier != nil && (shift == nil || !r.WithoutMesh) {
		p.Paragraph(earlierText(r))
	}
	switch {
	case r.WithoutMesh:
		p.Paragraph("The price of each cause needs the mesh: select its cluster, or specify its snapshot or manifests with -f.")
	case now.AfterBytesPerSecond != nil:
		p.Paragraph(afterText(now.BytesPerSecond, *now.AfterBytesPerSecond))
	case now.EstimatedBytesPerSecond > 0 && !isNegligible(r):
		p.Code("To reduce this, run: " + command)
	}
	for _, warning := range r.Warnings {
		p.Headline(textui.Warning, "WARNING:", warning)
	}
	shown := now.Causes
	if !all {
		shown = shown[:min(len(shown), pushRows)]
	}
	printCauses(p, r, shown)
	p.Blank()
	for _, note := range pushNotes(r, shown) {
		p.Paragraph(note)
	}
	rows := suggestRows
	if all {
		rows = math.MaxInt
	}
	printLimitations(p, r.Diagnostics, r.Gaps, rows)
	return p.Err()
}

func rate(bytesPerSecond int64) string { return textui.Bytes(bytesPerSecond) + "/s" }

func loadText(r *pushes.Report) string {
	now := r.Present()
	period := pushes.Duration(now.Seconds)
	if r.Recent != nil {
		period = "the last " + period
	}
	count := textui.Count(now.Pushes, "push", "pushes") + " in " + period
	if r.WithoutMesh && !now.Measured {
		return "The log shows " + count + ", without their sizes."
	}
	recipients := ""
	if now.Proxies > 0 || !r.WithoutMesh {
		recipients = " to " + textui.Count(now.Proxies, "proxy", "proxies")
	}
	if r.WithoutMesh {
		return fmt.Sprintf("istiod sends at least %s%s (%s).", rate(now.BytesPerSecond), recipients, count)
	}
	return fmt.Sprintf("istiod sends about %s%s (%s).", rate(now.BytesPerSecond), recipients, count)
}

func frequencyText(c *pushes.Cause) string {
	return c.Name + " (" + perMinute(c.PerMinute) + " per minute)"
}

// isNegligible is false if the report has a reason to doubt its total.
func isNegligible(r *pushes.Report) bool {
	now := r.Present()
	isCertain := !r.WithoutMesh && len(r.Warnings) == 0 && !slices.ContainsFunc(now.Causes, func(c pushes.Cause) bool { return c.Unpriced })
	return isCertain && max(now.BytesPerSecond, now.EstimatedBytesPerSecond) < negligibleRate
}

// unnamedShift returns the largest change between the periods, unless their first causes already show it.
func unnamedShift(r *pushes.Report) *pushes.Shift {
	shift := r.LargestShift()
	if shift == nil || len(r.Earlier.Causes) == 0 || len(r.Recent.Causes) == 0 {
		return nil
	}
	before, now := r.Earlier.Causes[0].Name, r.Recent.Causes[0].Name
	if before != now && (shift.Name == before || shift.Name == now) {
		return nil
	}
	return shift
}

func shiftText(s *pushes.Shift, earlier *pushes.Period) string {
	return fmt.Sprintf("%s went from %s to %s per minute, compared with the %s before.",
		s.Name, perMinute(s.From), perMinute(s.To), pushes.Duration(earlier.Seconds))
}

func earlierText(r *pushes.Report) string {
	e := r.Earlier
	text := "The " + pushes.Duration(e.Seconds) + " before that differed: "
	switch {
	case len(e.Causes) == 0:
		return text + "nothing changed."
	case r.WithoutMesh:
		return text + "the most frequent cause was " + frequencyText(&e.Causes[0]) + "."
	}
	return text + rate(e.BytesPerSecond) + ", " + roughShare(e.Causes[0].Share) + " of it from " + e.Causes[0].Name + "."
}

// roughShare rounds to 5%, because the rates are estimates.
func roughShare(fraction float64) string {
	if fraction > 0 && fraction < 0.025 {
		return "<5%"
	}
	return fmt.Sprintf("%.0f%%", 5*math.Round(20*fraction))
}

func mainCauseText(c *pushes.Cause) string {
	share := "about " + roughShare(c.Share)
	switch {
	case c.Share < 0.075:
		return "No single cause accounts for much of it."
	case c.Object.Name == "":
		return "The largest cause, with " + share + ", is: " + c.Name + "."
	case c.Headless:
		return "Headless " + c.Name + " causes " + share + " of it."
	}
	return c.Name + " causes " + share + " of it."
}

func afterText(before, after int64) string {
	text := "With the manifests applied, the same changes would send about " + rate(after)
	switch {
	case after < before:
		text += ", a saving of " + percent(before-after, before)
	case after > before:
		text += ", an increase of " + percent(after-before, before)
	}
	return text + "."
}

func printCauses(p *textui.Printer, r *pushes.Report, shown []pushes.Cause) {
	if len(shown) == 0 {
		return
	}
	rows := [][]string{{"CAUSE", "PER MINUTE", "PROXIES", "EACH", "SHARE", "WHY"}}
	if r.AfterBytesPerSecond != nil {
		rows[0] = slices.Insert(rows[0], 5, "NOW", "AFTER")
	}
	for i := range shown {
		c := &shown[i]
		doubt := ""
		if c.Uncertain {
			doubt = "?"
		}
		row := []string{c.Name, perMinute(c.PerMinute) + doubt, textui.Number(c.Proxies), textui.Bytes(c.EachBytes), roughShare(c.Share) + doubt}
		if c.Proxies == 0 && c.BytesPerSecond > 0 { // measured
			row[2] = "-"
		}
		if c.Unpriced {
			row = append(row[:2], "-", "-", "-")
		}
		if c.AfterBytesPerSecond != nil {
			row = append(row, rate(c.BytesPerSecond), rate(*c.AfterBytesPerSecond))
		}
		rows = append(rows, append(row, c.Why))
	}
	if r.WithoutMesh {
		for i := range rows {
			rows[i] = slices.Delete(rows[i], 2, 5)
		}
	}
	p.Blank()
	p.AnnotatedTable(rows)
	if rest := r.Present().Causes[len(shown):]; len(rest) > 0 {
		share := 0.0
		for i := range rest {
			share += rest[i].Share
		}
		text := "... and " + textui.Count(len(rest), "more cause", "more causes")
		if !r.WithoutMesh {
			text += " with " + roughShare(share) + " in total"
		}
		p.Text(text + " (use --all to list)")
	}
}

func perMinute(n float64) string {
	if n < 0.95 {
		return strconv.FormatFloat(n, 'g', 1, 64)
	}
	return textui.Number(int(math.Round(n)))
}

func loggedText(l pushes.Logged) string {
	text := "Logged sizes: " + textui.Bytes(l.PushedBytes) + " for changes, " + textui.Bytes(l.RequestedBytes) + " for connecting proxies"
	if l.AmbientBytes > 0 {
		text += ", " + textui.Bytes(l.AmbientBytes) + " for ambient mode's workloads"
	}
	return text + ". They omit pushes of only endpoints, and the proxies of other istiod pods."
}

func pushNotes(report *pushes.Report, shown []pushes.Cause) (notes []string) {
	r := report.Present()
	if report.WithoutMesh && r.Measured {
		notes = append(notes, loggedText(r.Logged))
	}
	switch {
	case r.HasDebugLines:
		notes = append(notes, "Rates come from debug lines. Those of endpoint changes are estimates, because istiod logs one name per push.")
	case r.SharedFraction > 0:
		notes = append(notes, fmt.Sprintf("Rates are estimates: istiod logs one name per push, and %.0f%% of the pushes had several causes.",
			100*r.SharedFraction))
	}
	if slices.ContainsFunc(shown, func(c pushes.Cause) bool { return c.Uncertain }) {
		notes = append(notes, fmt.Sprintf("A ? marks a cause with fewer than %d log lines.", pushes.FewLines))
	}
	if r.IstiodPods > 1 {
		notes = append(notes, fmt.Sprintf("Rates are averaged over %d istiod pods.", r.IstiodPods))
	}
	if report.WithoutMesh {
		return append(notes, "The most frequent cause is not always the costliest. Most endpoint changes send little, but those of "+
			"a headless Service or DNS ServiceEntry can resend all listeners and routes, and can count twice. "+
			"Without the mesh, it is unknown which services those are.")
	}
	rules := ""
	if report.IstioVersion != "" {
		rules = " and the rules of Istio " + report.IstioVersion
	}
	if !r.Measured {
		notes = append(notes, "The log has no sizes, so the total is also predicted.")
	}
	return append(notes, "The report covers only the log's period, and prices it with the current mesh"+rules+". "+
		"The log does not show who changed a resource. An overloaded istiod merges pushes, and then sends less than estimated. "+
		"Certificates, injection, the causes of ambient mode's workload pushes, and traffic between zones are not analyzed.")
}

// pushSavingText starts the headline of suggest --pushes with the best change. It is empty without a log.
func pushSavingText(r *suggest.Report) string {
	if r.PushBytesPerSecond == nil {
		return ""
	}
	text := "istiod sends about " + rate(*r.PushBytesPerSecond) + ". "
	if len(r.Ranking) == 0 || r.Ranking[0].Saving.PushBytesPerSecond <= 0 {
		return text + "No proposed change reduces that. "
	}
	best := r.Ranking[0]
	share := percent(best.Saving.PushBytesPerSecond, *r.PushBytesPerSecond)
	if best.Evidence == suggest.ClientsUnknown {
		share = "up to " + share
	}
	return text + "The best change (" + best.Name + ") would save " + share + " of that. "
}

// withPushColumn adds the saved push traffic to the table of ranked changes, if there is a log.
func withPushColumn(rows [][]string, r *suggest.Report) [][]string {
	for i := 0; r.PushBytesPerSecond != nil && i < len(rows); i++ {
		cell := "-"
		switch {
		case i == 0:
			cell = "PUSHES SAVED"
		case i <= len(r.Ranking) && r.Ranking[i-1].Saving.PushBytesPerSecond > 0:
			saved := r.Ranking[i-1].Saving.PushBytesPerSecond
			cell = fmt.Sprintf("%s (%d%%)", rate(saved), 100*saved / *r.PushBytesPerSecond)
		}
		rows[i] = slices.Insert(rows[i], 1, cell)
	}
	return rows
}
