package e2e

import (
	"strings"
	"testing"
)

// TestApply: a cluster takes the completed demo meshes from kubectl apply, as a
// whole and in the order in which they are printed, and takes them again.
func TestApply(t *testing.T) {
	t.Parallel()
	for _, demo := range []string{"shop", "gateway-api"} {
		t.Run(demo, func(t *testing.T) {
			c, err := startCluster(t.TempDir(), theirAccount)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(c.stop)
			completed := mustAudit(t, c.kubeconfig, "complete", "--demo="+demo).stdout
			for range 2 {
				apply := command(t, c.kubeconfig, "apply", "-f", "-")
				apply.Stdin = strings.NewReader(completed)
				o := finish(t, apply)
				if o.status != 0 {
					t.Fatalf("exit status %d\n%s", o.status, o.stderr)
				}
				if got, want := strings.Count(o.stdout, "\n"), strings.Count(completed, "---\n"); got != want {
					t.Errorf("%d of %d objects:\n%s", got, want, o.stdout)
				}
			}
		})
	}
}
