package plugin_test

import (
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// A snapshot of manifests gives the reports of those manifests.
func TestSnapshotOfEveryKind(t *testing.T) {
	resources := []string{"-f", "../testdata/every-kind.yaml"}
	for _, manifests := range [][]string{resources, append(resources, "-f", "../testdata/every-kind-installers.yaml")} {
		saved := filepath.Join(t.TempDir(), "mesh.snap")
		run(t, append([]string{"snapshot", "-o", saved}, manifests...)...)
		reportsOf := func(input ...string) (facts []any) {
			var sizes result.Audit
			var findings result.Lint
			var deletion result.Diff
			decodeReport(t, &sizes, append([]string{"scope"}, input...)...)
			decodeReport(t, &findings, append([]string{"lint"}, input...)...)
			decodeReport(t, &deletion, append([]string{"diff", "--delete", "svc/shop/web", "--base"}, input[1])...)
			if len(sizes.Proxies) == 0 || len(sizes.Diagnostics) > 0 || len(deletion.Calls) == 0 {
				t.Fatalf("%q: %d proxies, %d changed requests, %+v", input, len(sizes.Proxies), len(deletion.Calls), sizes.Diagnostics)
			}
			for i := range sizes.Groups {
				facts = append(facts, []any{sizes.Groups[i].Workload, sizes.Groups[i].Proxies, sizes.Groups[i].Bytes})
			}
			for i := range findings.Findings {
				facts = append(facts, []any{findings.Findings[i].Rule, findings.Findings[i].Object, findings.Findings[i].Message})
			}
			if slices.Equal(manifests, resources) { // --base takes one file
				facts = append(facts, []any{deletion.Result, len(deletion.Calls), deletion.Summary.Changed, deletion.Summary.Lost})
			}
			return facts
		}
		if want, got := reportsOf(manifests...), reportsOf("-f", saved); !reflect.DeepEqual(got, want) {
			t.Errorf("%q:\nthe snapshot gives %+v\nthe manifests give %+v", manifests, got, want)
		}
		var same result.Diff
		decodeReport(t, &same, append([]string{"diff", "--base", saved}, manifests...)...)
		if same.Summary.Changed+len(same.Calls)+len(same.Gone) > 0 {
			t.Errorf("%q: applying the manifests to their snapshot changes %+v", manifests, same.Summary)
		}
	}
}
