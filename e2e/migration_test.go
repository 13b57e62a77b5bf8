package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

type migrationTarget struct {
	Kind, Namespace, Name, ManagedBy string
	MergePatch                       json.RawMessage
}

type migrationStep struct {
	Title, Snapshot string
	Apply           []json.RawMessage
	Patch, Delete   []migrationTarget
	Commands, Undo  []string
}

// migrationLength are the waypoint, its use, web, cart, the guard of pay, pay, the label for legacy and the cleanup.
const migrationLength = 8

var migrationRequests = []string{"test", filepath.Join("testdata", "migration-requests.yaml")}

func startAmbientCluster(t *testing.T) (*deployment, *istiod) {
	t.Helper()
	c, err := startCluster(t.TempDir(), anyAccount)
	must(t, err)
	t.Cleanup(c.stop)
	d := &deployment{T: t, cluster: c}
	control, _ := d.installIstiod()
	d.kubectl("apply", "-f", d.file(slices.Concat(
		renderChart(t, "ztunnel", "ztunnel", "tag=1.31.0"), renderChart(t, "istio-cni", "istio-cni", "tag=1.31.0,profile=ambient"))))
	d.awaitRollouts()
	return d, control
}

// TestAmbientMigration follows suggest --ambient on a cluster, with the commands that it prints. After each step, istiod must
// accept the resources and send the predicted configuration, and the requests must have their original outcomes.
// The undo of each step is printed again at the end.
func TestAmbientMigration(t *testing.T) {
	t.Parallel()
	d, control := startAmbientCluster(t)
	d.kubectl("apply", "-f", filepath.Join("testdata", "migration.yaml"))
	d.await("before the migration", func() error { return d.passes(migrationRequests...) })
	directory := t.TempDir()

	var snapshots []string
	for remaining := migrationLength; remaining > 0; remaining-- {
		step := d.migrationSteps(remaining)[0]
		t.Log(step.Title)
		before := filepath.Join(directory, step.Snapshot)
		mustAudit(t, d.kubeconfig, "snapshot", "-o", before)
		snapshots = append(snapshots, before)
		if len(step.Apply) > 0 {
			d.kubectl("apply", "-f", write(t, mustAudit(t, d.kubeconfig, "suggest", "--ambient", "-o", "yaml").stdout))
		}
		d.shell(directory, step.Commands)
		d.await(step.Title, func() error {
			return errors.Join(d.passes("verify", "--xds", control.xds), d.passes(migrationRequests...), d.acceptsGenerated(remaining),
				d.passes("diff", "--base", before, "--head", "live", "--fail-on", "lost,admitted,rerouted,unsafe-order"))
		})
	}
	d.migrationSteps(0)
	for i, before := range slices.Backward(snapshots) {
		step := d.migrationSteps(migrationLength-i, "-f", before)[0]
		d.shell(directory, step.Undo)
		d.await("undo of "+step.Title, func() error { return d.passes(migrationRequests...) })
	}
	d.migrationSteps(migrationLength)
}

func (d *deployment) migrationSteps(want int, flags ...string) []migrationStep {
	var report struct {
		Ambient struct{ Steps []migrationStep }
	}
	args := append([]string{"suggest", "--ambient", "--all"}, flags...)
	must(d.T, json.Unmarshal([]byte(mustAudit(d.T, d.kubeconfig, append(args, "-o", "json")...).stdout), &report))
	if len(report.Ambient.Steps) != want {
		d.Fatalf("want %d steps:\n%s", want, mustAudit(d.T, d.kubeconfig, args...).stdout)
	}
	return report.Ambient.Steps
}

func (d *deployment) shell(directory string, commands []string) {
	cmd := exec.CommandContext(d.Context(), "sh", "-exc", strings.Join(commands, "\n"))
	cmd.Dir = directory
	cmd.Env = command(d.T, d.kubeconfig).Env
	if o := finish(d.T, cmd); o.status != 0 {
		d.Fatal(o.stderr)
	}
}

func (d *deployment) passes(args ...string) error {
	if o := audit(d.T, d.kubeconfig, args...); o.status != 0 {
		return fmt.Errorf("%v: exit status %d\n%s%s", args, o.status, o.stderr, o.stdout)
	}
	return nil
}

// acceptsGenerated checks the conditions that istiod writes for the waypoints and policies of a plan.
func (d *deployment) acceptsGenerated(remainingSteps int) error {
	kinds := "gateways.gateway.networking.k8s.io"
	if remainingSteps < migrationLength { // istiod accepts the copies once the second step has bound their Services
		kinds += ",authorizationpolicies"
	}
	statuses := kubectl(d.T, d.kubeconfig, "get", kinds, "-A", "-l", "mesh-audit/ambient-migration",
		"-o", `jsonpath={range .items[*]}{.metadata.name} {.status.conditions[*].status}{"\n"}{end}`)
	for line := range strings.SplitSeq(strings.TrimSpace(statuses), "\n") {
		if !strings.Contains(line, " True") || strings.Contains(line, " False") {
			return fmt.Errorf("istiod has not accepted %q", line)
		}
	}
	return nil
}
