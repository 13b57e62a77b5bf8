package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUpdateRefreshesSilentWorkloads(t *testing.T) {
	const long = "a-workload-with-a-name-that-is-long-enough-to-wrap"
	mesh := manifestFile(t, registryOnlyMesh+idleWorkers()["0 replicas"]+strings.ReplaceAll(idleWorkers()["0 replicas"], "worker", long))
	sidecars, observed := filepath.Join(t.TempDir(), "sidecars.yaml"), filepath.Join(t.TempDir(), "traffic.csv")
	records := "shop,web,stock.data.svc.cluster.local\n"
	for _, step := range []struct{ client, comment string }{
		{"cart", "# No traffic was observed from deployment/" + long + ",\n# deployment/worker.\n"},
		{long, "# No traffic was observed from deployment/worker.\n"},
		{"worker", ""},
	} {
		records += "shop," + step.client + ",stock.data.svc.cluster.local\n"
		write(t, observed, records)
		_, _, stderr := run(t, "suggest", "-f", mesh, "-n", "shop", "--traffic", observed, "--update", sidecars)
		text, err := os.ReadFile(sidecars)
		if err != nil || !strings.Contains(string(text), "observed traffic.\n"+step.comment+"apiVersion:") {
			t.Fatalf("with traffic from %s, want the comment %q: %v\n%s%s", step.client, step.comment, err, text, stderr)
		}
	}
}
