package conformance_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	"sigs.k8s.io/yaml"
)

// query is one of those that --help lists, each with a name and perhaps on several lines.
var query = regexp.MustCompile(`(?m)^  [a-z-]+ {2,}(.*\(.*(?:\n {16}.*)*)$`)

// TestQueriesAreQueries: Prometheus takes those that --help tells to export.
func TestQueriesAreQueries(t *testing.T) {
	if _, err := os.Stat(plugin); err != nil {
		t.Skip("no plugin is built: make build")
	}
	out, err := exec.Command(plugin, "capacity", "fit", "--help").Output()
	if err != nil {
		t.Fatal(err)
	}
	help, _, _ := strings.Cut(string(out), "Usage:")
	checkQueries(t, query.FindAllStringSubmatch(help, -1), 3)
}

// manualQuery is a query in the manual, below the comment that names it.
var manualQuery = regexp.MustCompile(`(?m)^# [a-z].*\n(.+(?:\n  .*)*)$`)

func TestManualQueriesParse(t *testing.T) {
	page, err := os.ReadFile("../docs/capacity-analysis.md")
	if err != nil {
		t.Fatal(err)
	}
	checkQueries(t, manualQuery.FindAllStringSubmatch(string(page), -1), 9)
}

func checkQueries(t *testing.T, matches [][]string, want int) {
	t.Helper()
	if len(matches) != want {
		t.Errorf("got %d queries, want %d", len(matches), want)
	}
	for _, q := range matches {
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(q[1]); err != nil {
			t.Errorf("%s: %v", q[1], err)
		}
	}
}

// TestAlertsAreRules: Prometheus loads what capacity alerts prints.
func TestAlertsAreRules(t *testing.T) {
	if _, err := os.Stat(plugin); err != nil {
		t.Skip("no plugin is built: make build")
	}
	out, err := exec.Command(plugin, "capacity", "alerts", "--demo").Output()
	if err != nil {
		t.Fatal(err)
	}
	var object struct {
		Spec any `json:"spec"`
	}
	if err := yaml.Unmarshal(out, &object); err != nil {
		t.Fatal(err)
	}
	spec, err := yaml.Marshal(object.Spec)
	if err != nil {
		t.Fatal(err)
	}
	groups, errs := rulefmt.Parse(spec, false, model.UTF8Validation, parser.NewParser(parser.Options{}))
	if len(errs) > 0 || len(groups.Groups) != 1 || len(groups.Groups[0].Rules) < 5 {
		t.Errorf("%v\n%s", errs, out)
	}
}
