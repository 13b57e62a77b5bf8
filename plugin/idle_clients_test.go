package plugin_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// idleWorkers returns forms of shop/worker that name stock.data and have no pod.
func idleWorkers() map[string]string {
	const runningPod = "---\n{apiVersion: v1, kind: Pod, metadata: {namespace: ops, name: debug}, " +
		"spec: {containers: [{name: app, image: app}]}, status: {phase: Running, podIP: 10.1.0.1}}\n"
	env := withEnv("URL", "http://stock.data")
	return map[string]string{
		"CronJob in a cluster": workerKinds["CronJob"](env) + runningPod,
		"suspended CronJob":    strings.Replace(workerKinds["CronJob"](env), "schedule:", "suspend: true, schedule:", 1),
		"Knative":              workerKinds["Knative"](env),
		"ScaledJob":            workerKinds["ScaledJob"](env),
		"0 replicas": meshtest.Object("Deployment", "shop/worker", "replicas: 0",
			"selector: {matchLabels: {app: worker}}", podTemplate(env)),
	}
}

func TestIdleClientsEqualARunningDeployment(t *testing.T) {
	const others = "shop,web,cart.shop.svc.cluster.local\ndata,stock,stock.data.svc.cluster.local\nops,unused,unused.ops.svc.cluster.local\n"
	observed, unobserved := filepath.Join(t.TempDir(), "a.csv"), filepath.Join(t.TempDir(), "b.csv")
	write(t, observed, others+"shop,worker,stock.data.svc.cluster.local\n")
	write(t, unobserved, others)
	calls := manifestFile(t, "calls: [{from: shop/worker, call: 'http://stock.data', expect: {answeredBy: stock.data}}]")
	sidecar := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*, istio-system/*]}]")
	absent := manifestFile(t, registryOnlyMesh+sidecar)
	workers := idleWorkers()
	workers["running"] = workerKinds["Deployment"](withEnv("URL", "http://stock.data"))
	for kind, worker := range workers {
		open, closed := manifestFile(t, registryOnlyMesh+worker), manifestFile(t, registryOnlyMesh+worker+sidecar)
		for _, c := range []struct {
			status int
			want   string
			args   []string
		}{
			{1, "worker", []string{"suggest", "--check", "-f", closed, "--traffic", observed}},
			{1, "worker", []string{"diff", open, closed, "--traffic", observed, "--fail-on", "lost"}},
			{1, "MA3013", []string{"diff", open, closed, "--traffic", unobserved, "--fail-on", "finding", "-o", "json"}},
			{1, "worker", []string{"diff", absent, closed, "--fail-on", "unreachable"}},
			{1, "MA3008", []string{"lint", "-f", closed, "--traffic", observed}},
			{1, "502", []string{"explain", "shop/worker", "http://stock.data", "-f", closed}},
			{0, "1 passed", []string{"test", calls, "-f", open}},
			{0, "stock", []string{"access", "--from", "shop/worker", "-f", open}},
			{0, "worker", []string{"scope", "--host", "stock.data", "-f", open}},
		} {
			if status, stdout, stderr := run(t, c.args...); status != c.status || !strings.Contains(stdout, c.want) {
				t.Errorf("%s: %v: exit status %d, want %d and %q\n%s%s", kind, c.args, status, c.status, c.want, stdout, stderr)
			}
		}
	}
}

func decodeReport(t *testing.T, report any, args ...string) {
	t.Helper()
	_, stdout, stderr := run(t, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(stdout), report); err != nil {
		t.Fatalf("%v: %v\n%s", args, err, stderr)
	}
}

func TestIdleClientsAreInNoTotal(t *testing.T) {
	for kind, worker := range idleWorkers() {
		mesh := manifestFile(t, registryOnlyMesh+worker)
		_, yaml, _ := run(t, "suggest", "-f", mesh, "--declared-only", "--all", "-o", "yaml")
		sidecars := manifestFile(t, yaml)
		var before, after result.Audit
		var d result.Diff
		var suggested struct {
			Selected struct{ Saving struct{ Bytes int64 } }
		}
		decodeReport(t, &before, "scope", "-f", mesh)
		decodeReport(t, &after, "scope", "--on", mesh, "-f", sidecars)
		decodeReport(t, &d, "diff", "--on", mesh, "-f", sidecars)
		decodeReport(t, &suggested, "suggest", "-f", mesh, "--declared-only", "--all")
		if before.Mesh.Proxies != 4 || after.Mesh.Proxies != 4 || d.Summary.Proxies != 4 || d.Summary.IdleChanged != 1 {
			t.Errorf("%s: scope has %d and %d proxies, and diff %+v", kind, before.Mesh.Proxies, after.Mesh.Proxies, d.Summary)
		}
		if d.Base.Mesh.Totals != before.Mesh.Totals || d.Head.Mesh.Totals != after.Mesh.Totals {
			t.Errorf("%s: diff has %+v and %+v, but scope %+v and %+v",
				kind, d.Base.Mesh.Totals, d.Head.Mesh.Totals, before.Mesh.Totals, after.Mesh.Totals)
		}
		if saved := -d.Summary.Istiod.Delta(); saved <= 0 || saved != suggested.Selected.Saving.Bytes {
			t.Errorf("%s: diff saves %d bytes, but suggest %+v", kind, saved, suggested)
		}
	}
}
