package plugin_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// generatedChange returns two revisions with up to ten edits, each in all environments or in one.
// The environments differ in their numbers of pods. If copied is set, an environment "zone" has the same files as that one.
func generatedChange(seed uint64, copied string) []repository {
	random := rand.New(rand.NewPCG(seed, 1))
	settings := commentSettings
	if copied != "" {
		settings += "  zone: {filename: [shared, " + copied + "]}\n"
	}
	var edits []placedEdit
	for i := range 2 + random.IntN(9) {
		directory := slices.Concat(commentEnvironments, []string{"shared", "shared", "shared"})[random.IntN(6)]
		edits = append(edits, placedEdit{directory, fmt.Sprintf("app%c", 'a'+i), serviceEdits[random.IntN(len(serviceEdits))]})
	}
	return libraryChange(settings, edits...)
}

func lastCommitReport(t *testing.T, format string, args ...string) string {
	t.Helper()
	_, out, errs := run(t, append([]string{"diff", "--base", "HEAD~1", "-o", format}, args...)...)
	if out == "" {
		t.Fatalf("no report: %s", errs)
	}
	return out
}

var (
	foldedPart  = regexp.MustCompile(`(?s)<details>\s*<summary>(.*?)</summary>.*?</details>`)
	proxyPart   = regexp.MustCompile(`(?s)(<details[^>]*><summary>)?Proxy configuration: .*`)
	patchPart   = regexp.MustCompile("(?ms)^```diff\n.*?^```$")
	sizeFigures = regexp.MustCompile(`Proxy configuration: (\d+ of \d+) prox\w+ changes? (\([^)]*\))`)
	unescaped   = strings.NewReplacer(`\`, "", "&gt;", ">")
)

// TestCommentLaws checks on generated changes that no edit or environment hides a risk, that each statement is true when its
// requests are traced again, that each line holds in each environment that it names, and that a comment is short.
func TestCommentLaws(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	for seed := range meshtest.Seeds(8, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			commitAll(t, generatedChange(seed, "")...)
			comment := unescaped.Replace(lastCommitReport(t, "markdown"))
			d := &result.Diff{}
			if err := json.Unmarshal([]byte(lastCommitReport(t, "json")), d); err != nil {
				t.Fatal(err)
			}
			for _, environment := range append([]*result.Diff{d}, d.OtherEnvironments...) {
				checkReasonsAreVisible(t, comment, environment)
				checkRisksAreNamed(t, comment, environment)
			}
			complete := statementsOf(lastCommitReport(t, "markdown", "--all"), commentEnvironments)
			for _, name := range commentEnvironments {
				alone := statementsOf(lastCommitReport(t, "markdown", "--all", "--environment", name), []string{name})
				checkLinesHoldAlone(t, name, complete[name], alone[name])
				checkStatementsAreTrue(t, name, complete[name])
			}
			checkFigures(t, comment, lastCommitReport(t, "text"), d)
			if words := len(strings.Fields(patchPart.ReplaceAllString(comment, ""))); words > 600 {
				t.Errorf("the comment has %d words", words)
			}
			commitAll(t, generatedChange(seed, commentEnvironments[seed%3])...)
			withCopy := unescaped.Replace(lastCommitReport(t, "markdown"))
			if !slices.Equal(wordsBesideEnvironments(comment), wordsBesideEnvironments(withCopy)) {
				t.Errorf("a copy of an environment changes the findings:\n%s", withCopy)
			}
			if t.Failed() {
				t.Log(comment)
			}
		})
	}
}

// checkReasonsAreVisible looks for each deciding reason in the headlines of its environment, and in the line that counts the others.
func checkReasonsAreVisible(t *testing.T, comment string, d *result.Diff) {
	t.Helper()
	visible := foldedPart.ReplaceAllString(comment, "$1")
	ownHeadline := `(?m)^\*\*(([\w ]+, )*` + d.Environment + `(, \w+)*: )?%[1]s: .*(%[2]s)`
	counted := `|more findings?, listed by --all: .*%[1]s in [^(]*` + d.Environment
	want := func(label, subject string) {
		if !regexp.MustCompile(fmt.Sprintf(ownHeadline+counted, label, subject)).MatchString(visible) {
			t.Errorf("%s: no visible line has %s with %q", d.Environment, label, subject)
		}
	}
	for _, r := range d.Reasons {
		switch {
		case !r.Decides:
		case r.Kind == result.ReasonCondition && strings.HasPrefix(r.Condition, "size"):
			want("FAILED", r.Condition)
		case r.Kind == result.ReasonUnread:
			// Documents with the same error share a headline, whose cause lists three of them and counts the others.
			want("INCOMPLETE", regexp.QuoteMeta(r.Object.Name)+`|\n\n\*\*Cause:.*(/`+regexp.QuoteMeta(r.Object.Name)+` |; and \d+ more$)`)
		}
	}
	for _, c := range d.Proven().Calls {
		host := regexp.QuoteMeta(strings.TrimSuffix(c.Host, ".svc.cluster.local"))
		switch {
		case c.Fate == result.CallFails && len(c.KnownClients) == 0: // these share one finding, which counts its hosts
			want("BREAKING", host+`|more hosts`)
		case c.Fate == result.CallFails:
			want("BREAKING", host)
		case c.Fate == result.CallUnreachable:
			want("(FAILED|BREAKING)", host)
		}
	}
}

// checkRisksAreNamed looks outside the folds for each known client's outage, each host with opened access and each new public host.
func checkRisksAreNamed(t *testing.T, comment string, d *result.Diff) {
	t.Helper()
	visible := foldedPart.ReplaceAllString(comment, "")
	for _, c := range d.Calls {
		isOutage := c.Fate == result.CallFails && len(c.KnownClients) > 0
		isPublished := c.Fate == result.CallWorks && c.From.Kind == result.Router && strings.HasSuffix(c.Host, ".example.com")
		host := strings.TrimSuffix(c.Host, ".svc.cluster.local")
		if (isOutage || isPublished || c.Admitted()) && !strings.Contains(visible, host) {
			t.Errorf("%s: no visible line names %s", d.Environment, host)
		}
	}
}

var (
	statementLine = regexp.MustCompile(`^(?:- )?(?:((?:dev|prod|staging)(?:, \w+)*): )?(.*)`)
	// hasFigures matches the lines that have a part for each environment, and the counts of proxies.
	hasFigures = regexp.MustCompile(`(?i)\bin (dev|prod|staging)\b|also applies|no difference|no new failures|configuration of`)
)

// statementsOf returns the headlines and notes of a comment by environment. Each headline is followed by its Cause and Next.
func statementsOf(comment string, environments []string) map[string][]string {
	statements := map[string][]string{}
	findings, _, _ := strings.Cut(proxyPart.ReplaceAllString(unescaped.Replace(comment), ""), "<details")
	owners := environments
	for line := range strings.Lines(patchPart.ReplaceAllString(findings, "")) {
		isExplanation := strings.HasPrefix(line, "**Cause:") || strings.HasPrefix(line, "**Next:")
		if !strings.HasPrefix(line, "**") && !strings.HasPrefix(line, "- ") {
			continue
		}
		parts := statementLine.FindStringSubmatch(strings.ReplaceAll(line, "**", ""))
		isAccessRow := strings.HasPrefix(line, "- app")
		switch {
		case isExplanation, isAccessRow:
		case parts[1] == "":
			owners = environments
		default:
			owners = strings.Split(parts[1], ", ")
		}
		for _, name := range owners {
			statements[name] = append(statements[name], parts[2])
		}
	}
	return statements
}

// checkLinesHoldAlone compares the lines that name an environment with the comment for only that environment.
func checkLinesHoldAlone(t *testing.T, name string, lines, alone []string) {
	t.Helper()
	text := strings.ToLower(strings.Join(alone, "\n"))
	for _, line := range lines {
		// A note lists the files of all its environments, and a cause all documents with the same error.
		statement, _, _ := strings.Cut(strings.TrimSuffix(line, "."), " (shared/")
		statement = filesOfLine.ReplaceAllString(statement, "")
		isCause := strings.HasPrefix(line, "Cause:") && (strings.Contains(line, "; ") || strings.Contains(line, "same as above"))
		if !isCause && !hasFigures.MatchString(line) && !strings.Contains(text, strings.ToLower(statement)) {
			t.Errorf("%s alone lacks %q:\n%s", name, line, strings.Join(alone, "\n"))
		}
	}
}

var (
	filesOfLine    = regexp.MustCompile(` \((dev|prod|staging)/[^)]*\)$`)
	outageClaim    = regexp.MustCompile(`requests to (\S+) \(used by (\S+)\) will fail:? \(?(\d+)`)
	accessClaim    = regexp.MustCompile(`ccess to (.+) is opened to (books/\w+(?:, books/\w+)*)(, now allowed: GET /status)?`)
	reroutingClaim = regexp.MustCompile(`equests to (\S+)(?: with a header such as (\S+: \S+))? will go to a different service: ([^:]+)`)
)

// checkStatementsAreTrue traces the requests of each statement again with explain, for each client that it names.
func checkStatementsAreTrue(t *testing.T, environment string, lines []string) {
	t.Helper()
	trace := func(client, target string, args ...string) result.Outcome {
		args = append(args, "-f", "shared", "-f", environment, "-o", "json")
		_, out, errs := run(t, append([]string{"explain", client, "http://" + target}, args...)...)
		var e result.Explanation
		if err := json.Unmarshal([]byte(out), &e); err != nil {
			t.Fatalf("explain %s %s: %v\n%s", client, target, err, errs)
		}
		return e.Outcome
	}
	for _, line := range lines {
		holds := true
		if m := outageClaim.FindStringSubmatch(line); m != nil {
			holds = fmt.Sprint(trace(m[2], m[1]).Status) == m[3]
		}
		if m := reroutingClaim.FindStringSubmatch(line); m != nil {
			backends := trace("books/reader", m[1], "-H", cmp.Or(m[2], "accept: */*")).AnsweredBy
			holds = len(backends) == 1 && strings.HasPrefix(backends[0].Service, m[3]+".")
		}
		if m := accessClaim.FindStringSubmatch(line); m != nil {
			for host := range strings.SplitSeq(m[1], ", ") {
				for client := range strings.SplitSeq(m[2], ", ") {
					exceedsLimit := m[3] != "" && trace(client, host+"/orders", "-X", "DELETE").Works
					holds = holds && trace(client, host+"/status").Works && !exceedsLimit
				}
			}
		}
		if !holds {
			t.Errorf("%s: explain contradicts %q", environment, line)
		}
	}
}

// checkFigures compares the sizes beside each environment with the reports of that environment alone.
func checkFigures(t *testing.T, comment, text string, d *result.Diff) {
	t.Helper()
	for _, environment := range append([]*result.Diff{d}, d.OtherEnvironments...) {
		name := environment.Environment
		if environment.Summary.Changed == 0 {
			continue
		}
		alone := unescaped.Replace(lastCommitReport(t, "markdown", "--environment", name))
		figures := sizeFigures.FindStringSubmatch(alone)
		if figures == nil {
			t.Fatalf("%s has no sizes:\n%s", name, alone)
		}
		if !regexp.MustCompile(figures[1] + `( prox\w+ changes?)? in ` + name + " " + regexp.QuoteMeta(figures[2])).MatchString(comment) {
			t.Errorf("%s alone has %s", name, figures[0])
		}
		if _, rows, isDetailed := strings.Cut(comment, "In "+name+":\n\n"); isDetailed {
			firstRow, _, _ := strings.Cut(rows, "\n")
			if strings.Contains(firstRow, " on ") && !strings.Contains(alone, firstRow) {
				t.Errorf("%s alone lacks the row %q", name, firstRow)
			}
		}
		heading := regexp.MustCompile(`(?m)^Proxy configuration: (.*)`).FindStringSubmatch(lastCommitReport(t, "text", "--environment", name))
		if !strings.Contains(text, heading[1]+" in "+name+"\n") && !strings.Contains(text, "In "+name+": "+heading[1]+".") {
			t.Errorf("the text report lacks %q for %s:\n%s", heading[0], name, text)
		}
	}
}

// wordsBesideEnvironments omits the proxy configuration, and the names of the environments with the words that join them.
func wordsBesideEnvironments(comment string) []string {
	words := strings.FieldsFunc(proxyPart.ReplaceAllString(comment, ""), func(r rune) bool { return strings.ContainsRune(" \n,.:*<", r) })
	return slices.DeleteFunc(words, func(word string) bool {
		return slices.Contains(commentEnvironments, word) || word == "zone" || word == "in" || word == "and"
	})
}
