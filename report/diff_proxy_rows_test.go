package report_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/report"
)

func TestSizeWithoutAChangedProxyIsOmitted(t *testing.T) {
	d := &result.Diff{Result: result.GatePassed, Gates: []result.Gate{{Condition: "lost", Result: result.GatePassed}}}
	d.Summary = result.DiffSummary{Proxies: 2, Istiod: result.Growth{Base: 1000, Head: 1012}}
	var out strings.Builder
	err := report.Diff(&out, d, report.DiffOptions{})
	want := "No difference for 2 proxies.\n"
	if err != nil || out.String() != want {
		t.Errorf("got %q, %v, want %q", &out, err, want)
	}
}
