package plugin_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// The mesh configuration hides cart from its client, and the variable breaks nothing. Each applies to both revisions.
func TestOverridesAreRevertedByKind(t *testing.T) {
	cluster := writeMesh(t, onNewRevision.with(func(m *upgradeMesh) { m.installed = []string{"old", "new"} }).cluster())
	hidden := writeMesh(t, []string{"defaultServiceExportTo: [istio-system]\n" + registryOnly})
	d := upgradeReport(t, plugin.ExitYes, "--base", cluster, "--set-env", "PILOT_HTTP10=true", "--mesh-config", hidden)
	failures := slices.DeleteFunc(d.Calls, func(c result.CallChange) bool { return c.Fate != result.CallFails })
	if len(failures) == 0 {
		t.Fatal("no request fails")
	}
	for _, c := range failures {
		if c.Together {
			t.Errorf("reverting any one of %v is said to repair %s", c.Causes, c.Call.Host)
		}
		for _, in := range d.Inputs {
			if slices.Contains(c.Causes, in.ID) && in.Kind != result.InputMeshConfig {
				t.Errorf("%q is a cause", in.Text)
			}
		}
	}
}
