package plugin_test

import (
	"strings"
	"testing"
)

func TestTargetPortOfPodWithoutPorts(t *testing.T) {
	base := storefront.edited(t, "cart.yaml", "{containerPort: 8080}", "")
	moved := base.edited(t, "cart.yaml", "targetPort: 8080", "targetPort: 9090")
	if status, output := checkLastCommit(t, base, moved); status != noVerdict {
		t.Errorf("exit code %d, want INCOMPLETE for an unchanged workload:\n%s", status, output)
	}
	status, output := checkLastCommit(t, base, moved.edited(t, "cart.yaml", "image: ", "image: new-"))
	if status != passes || !strings.Contains(strings.Join(strings.Fields(output), " "), "which the pods do not declare") {
		t.Errorf("exit code %d, want a pass with a warning:\n%s", status, output)
	}
}
