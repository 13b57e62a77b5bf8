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

type migrationStep struct {
	Title          string
	Apply          []json.RawMessage
	Commands, Undo []string
}

// TestAmbientMigration follows suggest --ambient on a cluster, with the commands that it prints. After each step, istiod must
// accept the resources and send the predicted configuration, and the requests must have their original outcomes.
func TestAmbientMigration(t *testing.T) {
	t.Parallel()
	c, err := startCluster(t.TempDir(), anyAccount)
	must(t, err)
	t.Cleanup(c.stop)
	d := &deployment{T: t, cluster: c}
	control, _ := d.installIstiod()
	d.kubectl("apply", "-f", d.file(renderChart(t, "ztunnel", "ztunnel", "tag=1.31.0")), "-f", filepath.Join("testdata", "migration.yaml"))
	requests := []string{"test", filepath.Join("testdata", "migration-requests.yaml")}
	d.await("before the migration", func() error { return d.passes(requests...) })
	directory := t.TempDir()
	original := filepath.Join(directory, "original.snap")
	mustAudit(t, c.kubeconfig, "snapshot", "-o", original)

	const steps = 5 // the preparation, web, cart, pay and the cleanup
	var undo []string
	for remaining := steps; remaining > 0; remaining-- {
		step := d.migrationSteps(remaining)[0]
		t.Log(step.Title)
		if len(step.Apply) > 0 {
			d.kubectl("apply", "-f", write(t, mustAudit(t, c.kubeconfig, "suggest", "--ambient", "-o", "yaml").stdout))
		}
		d.shell(directory, step.Commands)
		undo = slices.Concat(step.Undo, undo)
		d.await(step.Title, func() error {
			return errors.Join(d.passes("verify", "--xds", control.xds), d.passes(requests...), d.acceptsGenerated(),
				d.passes("diff", "--base", original, "--head", "live", "--fail-on", "lost,admitted,rerouted"))
		})
	}
	d.migrationSteps(0)
	d.shell(directory, undo)
	d.await("undo", func() error { return d.passes(requests...) })
	d.migrationSteps(steps)
}

func (d *deployment) migrationSteps(want int) []migrationStep {
	var report struct {
		Ambient struct{ Steps []migrationStep }
	}
	must(d.T, json.Unmarshal([]byte(mustAudit(d.T, d.kubeconfig, "suggest", "--ambient", "-o", "json").stdout), &report))
	if len(report.Ambient.Steps) != want {
		d.Fatalf("want %d steps:\n%s", want, mustAudit(d.T, d.kubeconfig, "suggest", "--ambient", "--all").stdout)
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
func (d *deployment) acceptsGenerated() error {
	statuses := kubectl(d.T, d.kubeconfig, "get", "gateways.gateway.networking.k8s.io,authorizationpolicies", "-A",
		"-l", "mesh-audit/ambient-migration", "-o", `jsonpath={range .items[*]}{.metadata.name}`+
			` dry-run={.metadata.annotations.istio\.io/dry-run} {.status.conditions[*].status}{"\n"}{end}`)
	for line := range strings.SplitSeq(strings.TrimSpace(statuses), "\n") {
		isAccepted := strings.Contains(line, " True") && !strings.Contains(line, " False")
		if !isAccepted && !strings.Contains(line, "dry-run=true") { // istiod sends no dry run to ztunnel
			return fmt.Errorf("istiod has not accepted %q", line)
		}
	}
	return nil
}
