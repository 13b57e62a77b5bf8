package plugin_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// The cluster filter omits the pool's endpoint picker. Only the revision "new" serves the gateway, and access logs break nothing.
func TestOverridesAreRevertedByKind(t *testing.T) {
	cluster := writeMesh(t, onNewRevision.with(func(m *upgradeMesh) {
		m.installed = []string{"old", "new"}
		m.gateway = "istio"
		m.templateLabel = "new"
		m.hasPool = true
	}).cluster())
	d := upgradeReport(t, plugin.ExitYes, "--base", cluster, "--set-env", "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=true",
		"--mesh-config", writeMesh(t, []string{"accessLogFile: /dev/stdout"}))
	failures := slices.DeleteFunc(d.Calls, func(c result.CallChange) bool { return c.Fate != result.CallFails })
	if len(failures) == 0 {
		t.Fatal("no request fails")
	}
	for _, c := range failures {
		if c.Together {
			t.Errorf("reverting any one of %v is said to repair %s", c.Causes, c.Call.Host)
		}
		for _, in := range d.Inputs {
			if slices.Contains(c.Causes, in.ID) && in.Kind != result.InputFlags {
				t.Errorf("%q is a cause", in.Text)
			}
		}
	}
}
