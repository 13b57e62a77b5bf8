// Package gatewaytest checks diff on repositories that lack their gateway, or a part of it.
//
// Each draw is a whole mesh and one or two everyday edits. The verdict on the whole mesh is the expected value.
// One repository can fit two whole meshes with opposite verdicts, so the draws obey these rules:
//
//   - The hidden part is the same in both revisions, and is never the only reason why a new or edited route fails.
//   - Hidden pods do not run in an application's namespace. No Gateway has the name of another, or a misspelling of it.
//   - No hidden Gateway shares its namespace with a Gateway in the repository. It would count as absent.
//   - No edit names the same wrong gateway as a broken route.
package gatewaytest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// Exit codes.
const (
	passes     = 0
	fails      = 1
	incomplete = 3
)

var inventedLabel = regexp.MustCompile(`mesh-audit/(gateway|placeholder)`)

func run(tb testing.TB, args ...string) (status int, output string) {
	tb.Helper()
	var out bytes.Buffer
	status = plugin.Main(tb.Context(), args, genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &out})
	if status == plugin.ExitUsage || strings.Contains(out.String(), "stopped because of a bug") {
		tb.Fatal(out.String())
	}
	if inventedLabel.MatchString(out.String()) {
		tb.Errorf("the report shows an invented label:\n%s", &out)
	}
	return status, out.String()
}

func write(tb testing.TB, manifests string) string {
	tb.Helper()
	file := filepath.Join(tb.TempDir(), "mesh.yaml")
	if err := os.WriteFile(file, []byte(manifests), 0o600); err != nil {
		tb.Fatal(err)
	}
	return file
}

func diff(tb testing.TB, base, head string, flags ...string) (status int, output string) {
	tb.Helper()
	return run(tb, append([]string{"diff", write(tb, base), write(tb, head), "--fail-on", "lost,unreachable"}, flags...)...)
}

func TestOutsideGatewayNeverReversesAVerdict(t *testing.T) {
	decidable, needless := 0, 0 // harmless edits
	for seed := range meshtest.Seeds(40, 2000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			base, head, edits := draw(seed)
			want, wholeReport := diff(t, base.render(true), head.render(true))
			got, report := diff(t, base.render(false), head.render(false), "--all")
			summary := fmt.Sprintf("%v without %v: exit code %d, and %d for the whole mesh", edits, base.lacks, got, want)
			if want != incomplete && got != incomplete && got != want {
				t.Fatalf("%s\n%s\nWhole mesh:\n%s\nBase:\n%s\nHead:\n%s", summary, report, wholeReport, base.render(false), head.render(false))
			}
			if want != passes || edits[0].isAmbiguous || edits[len(edits)-1].isAmbiguous {
				return
			}
			decidable++
			if got == incomplete {
				needless++
				t.Logf("%s\n%s", summary, report)
			}
		})
	}
	t.Logf("%d of %d decidable harmless edits are INCOMPLETE", needless, decidable)
	if needless > 1+decidable*3/100 {
		t.Error("that is more than 3%")
	}
}
