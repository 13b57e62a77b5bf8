package plugin_test

import (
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

// serviceEdits return the manifests of one service before and after an edit. Each service is in the namespace of bookService.
var serviceEdits = []func(name string) (before, after string){
	func(name string) (string, string) { // the Service is removed
		return bookService(name, "localhost"), ""
	},
	func(name string) (string, string) { // a policy denies everything
		return bookService(name, "localhost"), bookService(name, "localhost") + closingPolicy(name)
	},
	func(name string) (string, string) { // that policy is removed
		return bookService(name, "localhost") + closingPolicy(name), bookService(name, "localhost")
	},
	func(name string) (string, string) { // a new dependency is misspelled
		return bookService(name, "localhost"), bookService(name, "no"+name+".books")
	},
	func(name string) (string, string) { // a route names an undefined subset
		return bookService(name, "localhost"), bookService(name, "localhost") + routeTo(name, "subset: v9", "1s")
	},
	func(name string) (string, string) { // a timeout changes
		return bookService(name, "localhost") + routeTo(name, "", "1s"), bookService(name, "localhost") + routeTo(name, "", "9s")
	},
	func(name string) (string, string) { // every proxy grows
		var hosts []string
		for i := range 25 {
			hosts = append(hosts, fmt.Sprintf("%s%d.example", name, i))
		}
		return "", meshtest.Object("ServiceEntry", "books/"+name, "hosts: ["+strings.Join(hosts, ", ")+"]",
			"resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]")
	},
	func(name string) (string, string) { // a manifest is invalid
		return "", meshtest.Object("VirtualService", "books/"+name, "hosts: 7")
	},
}

func closingPolicy(app string) string {
	return meshtest.Object("AuthorizationPolicy", "books/"+app, "selector: {matchLabels: {app: "+app+"}}")
}

func routeTo(host, subset, timeout string) string {
	return meshtest.Object("VirtualService", "books/"+host,
		"hosts: ["+host+"], http: [{timeout: "+timeout+", route: [{destination: {host: "+host+", "+subset+"}}]}]")
}

var commentEnvironments = []string{"dev", "prod", "staging"}

// generatedChange returns two revisions with up to ten edits, each in all environments or in one.
// The environments differ in their numbers of pods. If copied is set, an environment "zone" has the same files as that one.
func generatedChange(seed uint64, copied string) []repository {
	random := rand.New(rand.NewPCG(seed, 1))
	settings := "fail-on: [lost, unreachable, size>50kB]\nenvironments:\n"
	base := repository{"shared/namespace.yaml": meshtest.Namespaces("books")}
	for i, name := range commentEnvironments {
		settings += fmt.Sprintf("  %s: {filename: [shared, %[1]s]}\n", name)
		base[name+"/clients.yaml"] = meshtest.Workload{Name: "books/reader", Replicas: 1 + 2*i}.String()
	}
	if copied != "" {
		settings += "  zone: {filename: [shared, " + copied + "]}\n"
	}
	base[".mesh-audit.yaml"] = settings
	head := repository{}
	for i := range 2 + random.IntN(9) {
		name := fmt.Sprintf("app%c", 'a'+i)
		directory := slices.Concat(commentEnvironments, []string{"shared", "shared", "shared"})[random.IntN(6)]
		before, after := serviceEdits[random.IntN(len(serviceEdits))](name)
		base[directory+"/"+name+".yaml"] = "# " + name + "\n" + before
		head[directory+"/"+name+".yaml"] = "# " + name + "\n" + after
	}
	return []repository{base, base.with(head)}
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

func TestCommentLaws(t *testing.T) {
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
		switch c.Fate {
		case result.CallFails:
			want("BREAKING", host)
		case result.CallUnreachable:
			want("(FAILED|BREAKING)", host)
		default:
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
