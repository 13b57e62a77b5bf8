package e2e

import (
	"strings"
	"testing"
	"time"
)

// rounds is how often the time of a command is taken: the best counts.
const rounds = 3

// get reads with kubectl what deploy/rbac.yaml lets the plugin read in the whole
// cluster, of the kinds that it has: all of a kind, and what has a name by its name.
func get(t testing.TB, c *cluster, kubeconfig string) (took time.Duration) {
	t.Helper()
	served := servedResources(t, c)
	var kinds []string
	commands := [][]string{nil}
	cache := t.TempDir() // so that the second command need not discover again
	rules, _ := shipped(t)
	for _, rule := range rules.Rules {
		for _, group := range rule.APIGroups {
			for _, resource := range rule.Resources {
				name := strings.TrimSuffix(resource+"."+group, ".")
				switch {
				case !served[name]:
				case len(rule.ResourceNames) > 0:
					commands = append(commands, append([]string{name}, rule.ResourceNames...))
				default:
					kinds = append(kinds, name)
				}
			}
		}
	}
	commands[0] = []string{strings.Join(kinds, ","), "-A", "--chunk-size=500"}
	for _, args := range commands {
		o := finish(t, command(t, kubeconfig, append([]string{"get", "-o", "json", "--cache-dir", cache}, args...)...))
		if o.status != 0 {
			t.Fatal(o.stderr)
		}
		took += o.took
	}
	return took
}

// TestLarge reads a large mesh, with no more requests than kubectl get of the
// same objects. How long each takes is for people: see conformance/measurements.md.
func TestLarge(t *testing.T) {
	c, err := large()
	if err != nil {
		t.Fatal(err)
	}
	defer c.stop()
	theirs, ours := time.Hour, time.Hour
	var report *scopeReport
	for range rounds {
		theirs = min(theirs, get(t, c, c.kubeconfig))
		o := mustAudit(t, c.kubeconfig, "scope", "-o", "json")
		ours = min(ours, o.took)
		report = decode(t, o)
	}
	if report.Mesh.Proxies != largePods() || report.Mesh.Services != largeServices()+1 { // and "kubernetes"
		t.Errorf("%d proxies, %d services", report.Mesh.Proxies, report.Mesh.Services)
	}
	p := startProxy(t, c, nil)
	get(t, c, p.kubeconfig)
	theirRequests := len(p.requests())
	p = startProxy(t, c, nil)
	mustAudit(t, p.kubeconfig, "scope", "-o", "json")
	ourRequests := len(p.requests())
	stats := mustAudit(t, c.kubeconfig, "scope", "-o", "json", "--api-stats")
	t.Logf("kubectl get: %s, %d requests; kubectl mesh-audit scope: %s, %d requests (best of %d)\n%s",
		theirs.Round(time.Millisecond), theirRequests, ours.Round(time.Millisecond), ourRequests, rounds, stats.stderr)
	if ourRequests > theirRequests {
		t.Errorf("%d requests, kubectl makes %d", ourRequests, theirRequests)
	}

	// The same answer as from its export.
	want := sourceless(t, mustAudit(t, c.kubeconfig, "scope", "-o", "json", "--resources").stdout)
	files := mustAudit(t, c.kubeconfig, "scope", "-o", "json", "--resources", "-f", write(t, export(t, c.kubeconfig)))
	if got := sourceless(t, files.stdout); got != want {
		t.Errorf("live against its export:\n%s", firstDifference(want, got))
	}
}
