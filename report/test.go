package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// TestText writes the tests that failed or need attention, and a closing count. With o.All it
// also lists the tests that passed.
func TestText(out io.Writer, t *result.TestReport, o ScopeOptions) error {
	p := textui.New(out, o.Width, o.Color).After(o.Announced)
	for i := range t.Tests {
		printTest(p, &t.Tests[i], o.All)
	}
	printIncomplete(p, t.Diagnostics, t.Gaps, o.All)
	printGaps(p, nonBlocking(t.Gaps), o.All)
	style, summary := textui.Success, fmt.Sprintf("%d passed, %d failed", len(t.Tests)-t.Failed-t.NotJudged, t.Failed)
	if t.NotJudged > 0 {
		style, summary = textui.Warning, summary+fmt.Sprintf(", %d inconclusive", t.NotJudged)
	}
	if t.Failed > 0 {
		style = textui.Error
	}
	p.Blank()
	p.Headline(style, summary, "")
	if len(unreadOf(t.Diagnostics, t.Gaps)) > 0 {
		p.Headline(textui.Warning, textui.Incomplete, incompleteText+".")
	}
	return p.Err()
}

func printTest(p *textui.Printer, c *result.CallTest, all bool) {
	f := textui.Finding{Style: textui.Success, Label: "PASS", Headline: c.Name, Location: c.Source.String()}
	switch {
	case !c.Passed && c.Judged:
		f.Style, f.Label, f.Notes = textui.Error, "FAIL", testNotes(c, all)
	case !c.Passed:
		f.Style, f.Label, f.Notes = textui.Warning, "INCONCLUSIVE", testNotes(c, all)
	case c.Unknown:
		f.Notes = []textui.Note{{Label: "note", Text: "The request fails because the mesh has no such host. Check the spelling."}}
	case len(c.Perhaps) > 0:
		f.Notes = []textui.Note{{Label: "note", Text: "Filter " + strings.Join(c.Perhaps, " or ") + " may change the outcome at run time."}}
	default:
		if all {
			p.Headline(f.Style, f.Label+":", f.Headline)
		}
		return
	}
	p.Blank()
	p.Finding(f)
}

// testCauses is the number of causes shown for each test by default.
const testCauses = 2

func testNotes(c *result.CallTest, all bool) []textui.Note {
	notes := []textui.Note{{Label: "expected", Text: c.Want}, {Label: "actual", Text: c.Have}}
	for i := range min(len(c.Because), limit(all, testCauses)) {
		notes = append(notes, textui.Note{Label: "cause", Text: becauseText(&c.Because[i])})
	}
	return notes
}

// testText describes a test that did not pass in one line.
func testText(c *result.CallTest) string {
	text := strings.Join(noteLines(testNotes(c, false)), "; ")
	if !c.Judged {
		return "inconclusive; " + text
	}
	return text
}

func becauseText(c *result.Cause) string {
	if c.Object.IsZero() {
		return c.Text
	}
	return strings.TrimSpace(refText(c.Object)+" "+c.Field) + ": " + c.Text
}

// TestJUnit writes a test case for each call; one that cannot be judged is skipped.
func TestJUnit(out io.Writer, t *result.TestReport) error {
	suite := newSuite("mesh-audit test", t.Simulated)
	for i := range t.Tests {
		c := &t.Tests[i]
		one := junit.Testcase{Name: Clean(c.Name), Classname: Clean(c.Source.File), Time: "0"}
		message := &junit.Result{Message: Clean(testText(c)), Data: Clean(c.Source.String())}
		switch {
		case !c.Judged:
			one.Skipped = message
		case !c.Passed:
			one.Failure = message
		}
		suite.AddTestcase(one)
	}
	addInputCases(&suite, "mesh-audit.test", t.Diagnostics, t.Gaps)
	suites := junit.Testsuites{Name: "mesh-audit"}
	suites.AddSuite(suite)
	return suites.WriteXML(out)
}

// TestGitHub writes an annotation for each call that does not end as it has to.
func TestGitHub(out io.Writer, t *result.TestReport, places Places) error {
	w := newAnnotations(out, t.Simulated)
	for _, u := range unreadOf(t.Diagnostics, t.Gaps) {
		w.add("error", places.of(u.source, false), unreadName, u.text)
	}
	w.limitations(t.Gaps, places)
	for i := range t.Tests {
		c := &t.Tests[i]
		level := "error"
		if !c.Judged {
			level = "warning"
		}
		if !c.Passed {
			w.add(level, places.of(c.Source, false), "mesh-audit test: "+c.Name, testText(c))
		}
	}
	return w.close()
}
