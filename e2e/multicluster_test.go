package e2e

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// withContext returns the kubeconfig of one cluster with an additional context for another.
func withContext(t *testing.T, current *cluster, name string, other *cluster) string {
	t.Helper()
	var configs []*clientcmdapi.Config
	for _, c := range []*cluster{current, other} {
		config, err := clientcmd.LoadFromFile(c.kubeconfig)
		if err != nil {
			t.Fatal(err)
		}
		configs = append(configs, config)
	}
	merged, added := configs[0], configs[1].Contexts[configs[1].CurrentContext]
	merged.Clusters[name], merged.AuthInfos[name] = configs[1].Clusters[added.Cluster], configs[1].AuthInfos[added.AuthInfo]
	merged.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*merged, path); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestTwoClusters checks that two API servers, their exports and one snapshot give the same result.
// Both clusters run the demo mesh, so all pod names and addresses repeat.
func TestTwoClusters(t *testing.T) {
	west, err := startCluster(t.TempDir(), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(west.stop)
	demo := mustAudit(t, west.kubeconfig, "complete", "--demo", "--set-env", "CLUSTER_ID=west").stdout
	if err := west.create(t.Context(), []byte(demo)); err != nil {
		t.Fatal(err)
	}
	kubeconfig, snapshot := withContext(t, small, "prod-west", west), filepath.Join(t.TempDir(), "fleet.snap")
	const remote = "--remote=west=context:prod-west"
	scope := func(args ...string) outcome {
		return mustAudit(t, kubeconfig, append([]string{"scope", "-o", "json", "--details"}, args...)...)
	}
	live := scope(remote)
	want := decode(t, scope()).Mesh.Proxies + decode(t, scope("--context", "prod-west")).Mesh.Proxies
	if got := decode(t, live).Mesh.Proxies; got != want || got < 40 {
		t.Fatalf("%d proxies, want the %d of both clusters", got, want)
	}
	mustAudit(t, kubeconfig, "snapshot", remote, "-o", snapshot)
	for name, o := range map[string]outcome{
		"exports":  scope("-f", write(t, export(t, small.kubeconfig)), "--remote", "west="+write(t, export(t, west.kubeconfig))),
		"snapshot": scope("-f", snapshot),
	} {
		if want, got := sourceless(t, live.stdout), sourceless(t, o.stdout); got != want {
			t.Errorf("the live clusters differ from their %s:\n%s", name, firstDifference(want, got))
		}
	}

	var explained struct {
		Outcome struct{ AnsweredBy []struct{ Clusters []string } }
	}
	o := mustAudit(t, kubeconfig, "explain", "shop/checkout@west", "http://cart:8080/", remote, "-o", "json")
	if err := json.Unmarshal([]byte(o.stdout), &explained); err != nil {
		t.Fatal(err)
	}
	if by := explained.Outcome.AnsweredBy; len(by) != 1 || !slices.Equal(by[0].Clusters, []string{"Kubernetes", "west"}) {
		t.Errorf("answered by %v, want both clusters", by)
	}

	o = audit(t, kubeconfig, "scope", remote, "--remote=north=context:missing", "-o", "json")
	if o.status != 3 || !strings.Contains(o.stderr, "Cluster north: cannot read this remote cluster") ||
		decode(t, o).Mesh.Proxies != want {
		t.Errorf("with an unreadable cluster: exit status %d\n%s", o.status, o.stderr)
	}
}
