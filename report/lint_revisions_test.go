package report_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/report"
)

func TestHeadlessServiceHasOneFindingForAllRevisions(t *testing.T) {
	finding := func(service, workload string, proxies int) result.Finding {
		return result.Finding{
			Rule: "MA4001", Severity: result.SeverityInfo, Object: result.Ref{Kind: "Service", Name: service},
			Proxies: proxies, Examples: []string{workload},
		}
	}
	lint := &result.Lint{Findings: []result.Finding{finding("kafka", "a/new", 2), finding("kafka", "a/old", 5), finding("db", "a/old", 5)}}
	var out strings.Builder
	err := report.Lint(&out, lint, report.ScopeOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Service kafka", "Service db", "7 proxies (a/old, a/new)", "Found 2 informational"} {
		if strings.Count(out.String(), want) != 1 {
			t.Errorf("want %q once in:\n%s", want, &out)
		}
	}
}
