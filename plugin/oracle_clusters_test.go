package plugin_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// TestOracleClusters compares multicluster predictions with istiod's recorded output (conformance/record-clusters.sh).
func TestOracleClusters(t *testing.T) {
	meshes, err := filepath.Glob("../testdata/multicluster*/*clusters-*")
	if err != nil || len(meshes) < 10 {
		t.Fatalf("%d recordings, %v", len(meshes), err)
	}
	for _, mesh := range meshes {
		t.Run(filepath.Base(filepath.Dir(mesh))+"/"+filepath.Base(mesh), func(t *testing.T) {
			t.Parallel()
			var want recording
			if err := json.Unmarshal(unzip(t, filepath.Join(mesh, "istiod.json.gz")), &want); err != nil {
				t.Fatal(err)
			}
			local, flags := unpackClusters(t, mesh)
			have := scopeJSON(t, local, append(flags, "--istio-version", meshtest.RecordedRelease(want.IstioVersion))...)
			for i := range have.Proxies {
				p := &have.Proxies[i]
				if group := have.GroupByID(p.Group); group.Cluster != p.Cluster {
					t.Errorf("%s is in cluster %q, but its group is in %q", p.Name, p.Cluster, group.Cluster)
				}
			}
			want.compare(t, have)
			allAttributed(t, have)
		})
	}
}

// The summary of all proxies shares resources between clusters. It must equal the report that is compared with istiod.
func TestOracleClustersSummary(t *testing.T) {
	meshes, err := filepath.Glob("../testdata/multicluster*/*clusters-*")
	if err != nil || len(meshes) < 10 {
		t.Fatalf("%d recordings, %v", len(meshes), err)
	}
	for _, mesh := range meshes {
		t.Run(filepath.Base(filepath.Dir(mesh))+"/"+filepath.Base(mesh), func(t *testing.T) {
			t.Parallel()
			local, flags := unpackClusters(t, mesh)
			compareSummary(t, local, flags...)
		})
	}
}

// In the second cluster, a ServiceEntry has the address of a Service, and a cluster-local DNS service has no endpoints.
func TestSummaryOfClustersThatCannotShare(t *testing.T) {
	const cluster = `
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {clusterIP: %[2]s, ports: [{name: http, port: 80}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec:
  containers:
  - name: istio-proxy
    image: istio/proxyv2:1.31.0
    args: [proxy, sidecar]
    env: [{name: ISTIO_META_CLUSTER_ID, value: %[1]s}]
status: {phase: Running, podIP: %[3]s}
`
	const config = `
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: "serviceSettings: [{settings: {clusterLocal: true}, hosts: [db.example]}]"}
---
{apiVersion: networking.istio.io/v1, kind: Sidecar, metadata: {name: default, namespace: shop}, spec: {egress: [{hosts: [./*]}]}}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: db, namespace: shop}
spec: {hosts: [db.example], addresses: [10.97.0.100], resolution: DNS, ports: [{name: http, number: 80, protocol: HTTP}]}
`
	t.Chdir(t.TempDir())
	write(t, "east.yaml", fmt.Sprintf(cluster, "Kubernetes", "10.96.0.1", "10.1.0.1")+config)
	write(t, "west.yaml", fmt.Sprintf(cluster, "west", "10.97.0.100", "10.2.0.1"))
	compareSummary(t, "east.yaml", "--remote", "west=west.yaml")
}

// compareSummary compares the summary with the detailed report, which shares nothing between clusters.
func compareSummary(t *testing.T, local string, flags ...string) {
	t.Helper()
	detailed := scopeJSON(t, local, flags...)
	status, out, errs := run(t, append([]string{"scope", "-f", local, "-o", "json"}, flags...)...)
	var summary result.Audit
	if err := json.Unmarshal([]byte(out), &summary); err != nil || len(summary.Proxies) != len(detailed.Proxies) {
		t.Fatalf("exit status %d, %d proxies, %v\n%s", status, len(summary.Proxies), err, errs)
	}
	for i, p := range detailed.Proxies {
		have, want := summary.GroupByID(summary.Proxies[i].Group), detailed.GroupByID(p.Group)
		if have.Bytes != want.Bytes || have.Counts != want.Counts {
			t.Errorf("%s@%s: %+v %+v, want %+v %+v", p.Name, p.Cluster, have.Bytes, have.Counts, want.Bytes, want.Counts)
		}
	}
}

// unpackClusters returns the local cluster's file and the --remote flags of a recorded mesh.
func unpackClusters(t *testing.T, mesh string) (local string, flags []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(mesh, "*.yaml.gz"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".yaml.gz")
		path := filepath.Join(dir, name+".yaml")
		if err := os.WriteFile(path, unzip(t, file), 0o600); err != nil {
			t.Fatal(err)
		}
		if cluster, remote := strings.CutPrefix(name, "remote-"); remote {
			flags = append(flags, "--remote", cluster+"="+path)
		}
	}
	return filepath.Join(dir, "local.yaml"), flags
}
