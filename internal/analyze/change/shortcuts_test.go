package change_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	shortcuts "github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

// completeDiff returns the lines of a JSON report with requests and lint findings.
func completeDiff(t *testing.T, base, head *snapshot.Snapshot, noShortcuts bool) []string {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	shortcuts.NoShortcuts = noShortcuts
	defer func() { shortcuts.NoShortcuts = false }()
	before, err := audit.Compute(base, audit.Options{Details: true, Messages: true, Watch: lint.Watched})
	check(err)
	after, err := before.Change(head, nil)
	check(err)
	d, err := change.Diff(t.Context(), change.SideOf(before, "base"), change.SideOf(after, "head"), change.Options{})
	check(err)
	lint.Compare(before, after, d, lint.Options{})
	text, err := json.MarshalIndent(d, "", " ")
	check(err)
	return strings.Split(string(text), "\n")
}

func TestShortcutsChangeNoReport(t *testing.T) {
	for i := range uint64(max(editCount()/16, 3)) {
		m := randomMesh(*firstSeed + i)
		sides := meshtest.Load(t, m.String(), m.Edit().String(), m.EditKinds("VirtualService").String(),
			m.EditKinds("AuthorizationPolicy").String(), m.String())
		sides[4].Overrides.IstioVersion = "1.30.3"
		for _, snap := range sides { // lint has a focus only if the changed file contains little else
			for _, table := range snap.Tables() {
				for meta := range table.All() {
					meta.Source = result.Source{File: meta.Kind + "/" + meta.Namespace + "/" + meta.Name}
				}
			}
		}
		for edit, head := range sides[1:] {
			got, want := completeDiff(t, sides[0], head, false), completeDiff(t, sides[0], head, true)
			for line := range min(len(got), len(want)) { // the last line of a report is unique
				if from := max(0, line-12); got[line] != want[line] {
					t.Errorf("seed %d, edit %d: got %v, want it to end with %s", *firstSeed+i, edit, got[from:line+1], want[line])
					break
				}
			}
		}
	}
}
