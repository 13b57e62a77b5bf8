package report

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// ExplainOptions say how an explanation is written.
type ExplainOptions struct {
	Verbose bool // every step of the way
	All     bool // every gap
	Color   bool
	Width   int // columns to wrap text at; 0: no limit
	// Announced is true if the caller has already stated that the analysis is incomplete.
	Announced bool
}

// Explain writes the outcome of a request, its causes and fixes, and the request path.
func Explain(out io.Writer, e *result.Explanation, o ExplainOptions) error {
	p := textui.New(out, o.Width, o.Color).After(o.Announced)
	if len(unreadOf(nil, e.Gaps)) > 0 {
		p.Headline(textui.Warning, textui.Incomplete, incompleteText+", so the result below may be wrong.")
	}
	if e.Call.Host == "" { // the subject is a proxy or an xDS resource
		p.Text(e.Outcome.Text + ".")
	} else {
		style, label, text := verdict(&e.Outcome)
		p.Headline(style, label, text)
	}
	p.Indent().Notes(explainNotes(e)...)
	if notes := detailNotes(&e.Outcome); len(notes) > 0 {
		p.Section("Request handling").Notes(notes...)
	}
	printPath(p, e, o.Verbose)
	printConnections(p, e.Connections, o.Verbose)
	printGaps(p, e.Gaps, o.All)
	return p.Err()
}

func explainNotes(e *result.Explanation) (notes []textui.Note) {
	add := func(label, text string) { notes = append(notes, textui.Note{Label: label, Text: text}) }
	if list := e.Outcome.AnsweredBy; len(list) > 1 || len(list) == 1 && list[0].Weight < 0.9995 {
		for _, a := range list {
			if a.Weight == 0 {
				add("to", answerText(a))
			} else {
				add("to", shareText(a.Weight)+" "+answerText(a))
			}
		}
	}
	var clusters []string
	for _, a := range e.Outcome.AnsweredBy {
		if a.Clusters != nil {
			clusters = append(clusters, *a.Clusters...)
		}
	}
	if slices.Sort(clusters); len(clusters) > 0 {
		add("in", "cluster "+strings.Join(slices.Compact(clusters), " and cluster "))
	}
	for i := range e.Others {
		if other := &e.Others[i].Outcome; !other.Works {
			_, label, text := verdict(other)
			add("also", label+" "+text)
		}
	}
	if e.Saw != nil {
		add("saw", e.Saw.Code+": "+e.Saw.Text)
	}
	if e.Predicted != nil {
		_, label, text := verdict(e.Predicted)
		add("note", "The config dump differs from the configuration that istiod is predicted to send (run verify for details). "+
			"With the predicted configuration, the request has this outcome:")
		add("", label+" "+text)
	}
	label := "cause"
	if e.Outcome.Works {
		label = "config"
	}
	for _, c := range e.Why {
		add(label, causeText(c))
	}
	for i := range e.Fix {
		f := &e.Fix[i]
		if notes = append(notes, fixNote(f, result.Ref{})); i > 0 {
			notes[len(notes)-1].Label = "or"
		}
		if f.Then != "" {
			add("", "After this fix, another problem remains: "+f.Then+".")
		}
		if f.Cost != nil {
			add("cost", costText(f.Cost))
		}
	}
	for _, filter := range e.Outcome.Perhaps {
		add("note", "Filter "+filter+" may change the outcome at run time.")
	}
	for _, note := range e.Outcome.Notes {
		add("note", note)
	}
	return notes
}

// printPath writes the steps of each proxy below its name.
func printPath(p *textui.Printer, e *result.Explanation, every bool) {
	var rows [][]string
	for i, h := range e.Path {
		if i == 0 || h.Proxy != e.Path[i-1].Proxy || h.Cluster != e.Path[i-1].Cluster {
			rows = append(rows, []string{result.InCluster(h.Proxy, h.Cluster)})
		}
		if every || tells(&h) {
			rows = append(rows, []string{"  " + h.Step, strings.TrimSpace(h.Name + " " + h.Text), refText(h.Object)})
		}
	}
	switch {
	case len(rows) == 0:
	case e.Call.Host == "":
		p.Section("Resources").Columns(rows)
	default:
		p.Section("Request path").Columns(rows)
	}
}

// tells is whether a hop is worth a line: where the call went, and what decided.
func tells(h *result.Hop) bool {
	switch h.Step {
	case "listener", "route", "cluster", "endpoints", "service", "workload", "authorization":
		return true
	case "filter":
		return !h.Allowed
	}
	return h.Missing || h.Step == "chain" && !h.Object.IsZero()
}

// verdict returns the headline of an outcome.
func verdict(o *result.Outcome) (style textui.Style, label, text string) {
	style, label, text = textui.Success, "Works", o.Text+"."
	switch {
	case !o.Judged:
		style, label, text = textui.Warning, "Unknown", "the outcome "+text
	case !o.Works && o.GRPCStatus != "":
		style, label = textui.Error, strings.TrimSpace("gRPC "+o.GRPCStatus+" "+o.Flag)
	case !o.Works:
		style, label = textui.Error, cmp.Or(strings.TrimSpace(statusText(o.Status)+" "+o.Flag), "Fails")
	}
	if o.Share < 0.9995 {
		label += " for " + shareText(o.Share) + " of requests"
	}
	return style, label + ":", text
}

func statusText(status int) string {
	if status == 0 {
		return ""
	}
	return strconv.Itoa(status)
}

func shareText(share float64) string {
	if share == 0 { // a weight comes from a Secret
		return "an unknown share"
	}
	return strings.TrimSuffix(strconv.FormatFloat(share*100, 'f', 1, 64), ".0") + "%"
}

func answerText(a result.Answer) string {
	text := a.Service
	if a.Port != 0 {
		text += ":" + strconv.Itoa(a.Port)
	}
	if a.Subset != "" {
		text += " subset " + a.Subset
	}
	return text
}

func causeText(c result.Cause) string {
	of := strings.TrimSpace(refText(c.Object) + " " + c.Field)
	if c.Object.IsZero() {
		of = c.Field
	}
	if of == "" {
		return c.Text
	}
	return of + ": " + c.Text
}

// costText says what a fix changes elsewhere.
func costText(c *result.Cost) string {
	text := count(c.Proxies, "proxy changes", "proxies change") + " (" + signed(c.Bytes) + " in total), with "
	if c.Failing == 0 {
		return text + "no new failures"
	}
	return text + count(c.Failing, "new failure", "new failures")
}
