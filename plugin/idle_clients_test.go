package plugin_test

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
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
		"Knative revision":     knativeRevision("worker", "1", env) + runningPod,
		"Rollout":              strings.Replace(workerKinds["Rollout"](env), "selector:", "replicas: 0, selector:", 1),
		"0 replicas": meshtest.Object("Deployment", "shop/worker", "replicas: 0",
			"selector: {matchLabels: {app: worker}}", podTemplate(env)),
	}
}

// knativeRevision returns the Deployment of a revision that is scaled to zero.
func knativeRevision(name, generation, container string) string {
	labels := "app: worker, serving.knative.dev/configuration: worker, serving.knative.dev/configurationGeneration: '" + generation + "'"
	return "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {namespace: shop, name: " + name +
		", ownerReferences: [{apiVersion: serving.knative.dev/v1, kind: Revision, name: " + name + ", uid: a, controller: true}]}\n" +
		"spec: {replicas: 0, selector: {matchLabels: {app: worker}}, " + strings.Replace(podTemplate(container), "app: worker", labels, 1) + "}\n"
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
		var estimate result.Capacity
		decodeReport(t, &estimate, "capacity", "--on", mesh, "-f", sidecars)
		want := result.Growth{Base: before.Mesh.Totals.Bytes, Head: after.Mesh.Totals.Bytes}
		if got := estimate.Istiods[0].Change.Bytes; got != want {
			t.Errorf("%s: capacity has %+v bytes, but scope %+v", kind, got, want)
		}
	}
}

// The oracle is the same mesh without the idle workloads.
func TestIdleClientsChangeNoCount(t *testing.T) {
	// These names sort first, so their proxies would represent the namespace.
	idle := strings.ReplaceAll(idleWorkers()["suspended CronJob"], "worker", "a-nightly-job") +
		strings.ReplaceAll(idleWorkers()["0 replicas"], "worker", "a-retired-app")
	plain, withIdle := manifestFile(t, registryOnlyMesh), manifestFile(t, registryOnlyMesh+idle)
	sidecar := manifestFile(t, meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]"))
	labeled := func(label string) string {
		return manifestFile(t, "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {"+label+"}}}")
	}
	count := regexp.MustCompile(`"(proxies|callers|added|removed|changed|lose|loseUnused|emptied|connections|memoryBytes|base|head)"` +
		`: ?[1-9]\d*|\d+ (pods?|proxy|proxies)\b`)
	for _, args := range [][]string{
		{"diff", "-f", sidecar, "--on"},
		{"diff", "-f", labeled("istio.io/dataplane-mode: ambient"), "--on"},
		{"diff", "-f", labeled("istio-injection: disabled"), "--on"},
		{"diff", plain},
		{"scope", "--host", "stock.data", "-f"},
		{"suggest", "--declared-only", "-n", "ops", "-f"},
	} {
		for _, format := range [][]string{nil, {"-o", "json"}} {
			countsFor := func(mesh string) []string {
				_, stdout, _ := run(t, slices.Concat(args, []string{mesh}, format)...)
				found := count.FindAllString(strings.Join(strings.Fields(stdout), " "), -1)
				slices.Sort(found)
				return slices.Compact(found)
			}
			got, want := countsFor(withIdle), countsFor(plain)
			if len(want) == 0 && format != nil || !slices.Equal(got, want) {
				t.Errorf("%v %v:\ngot  %v\nwant %v", args, format, got, want)
			}
		}
	}
	_, stdout, _ := run(t, "diff", "--on", withIdle, "-f", sidecar)
	if !strings.Contains(stdout, "2 pods and 2 workloads without running pods") {
		t.Errorf("the idle clients are not counted separately:\n%s", stdout)
	}
}

func TestIdleWorkloadIsTheCauseOfItsEdit(t *testing.T) {
	base := registryOnlyMesh + meshtest.Object("AuthorizationPolicy", "data/stock",
		"rules: [{from: [{source: {serviceAccounts: [shop/worker]}}]}]")
	workers := idleWorkers()
	workers["CronJob"] = workerKinds["CronJob"]("")
	delete(workers, "Knative revision") // revisions are immutable
	for kind, worker := range workers {
		for _, unrelated := range []string{"", httpApplication("ops/other")} {
			head := manifestFile(t, base+strings.Replace(worker, "Name: worker", "Name: other", 1)+unrelated)
			var d result.Diff
			decodeReport(t, &d, "diff", manifestFile(t, base+worker), head)
			i := slices.IndexFunc(d.Inputs, func(in result.Input) bool {
				return len(d.Calls) > 0 && slices.Equal(d.Calls[0].Causes, []string{in.ID})
			})
			line := strings.Count(base, "\n") + 2 // after the document marker
			if i < 0 || d.Inputs[i].Head.Name != "worker" || d.Inputs[i].Head.Source.Line != line || len(d.Inputs[i].Fields) != 1 {
				t.Errorf("%s: the cause is number %d of %+v, want shop/worker at line %d", kind, i, d.Inputs, line)
			}
		}
	}
}

func TestIdleKnativeRevisions(t *testing.T) {
	_, running, _ := run(t, "complete", "-f", manifestFile(t, registryOnlyMesh))
	objects := running + knativeRevision("worker-00001-deployment", "1", withEnv("URL", "http://stock.data")) +
		knativeRevision("worker-00002-deployment", "2", "")
	saved := filepath.Join(t.TempDir(), "mesh.snap")
	if status, _, stderr, _ := onClusterOf(t, objects, nil, "snapshot", "-o", saved); status != 0 {
		t.Fatal(stderr)
	}
	observed := filepath.Join(t.TempDir(), "traffic.csv")
	write(t, observed, "shop,worker-00001-deployment,stock.data.svc.cluster.local\n")
	for _, c := range []struct {
		generation string
		flags      []string
		status     int
	}{{"2", nil, 1}, {"1", nil, 0}, {"1", []string{"--traffic", observed}, 1}} {
		sidecar := manifestFile(t, meshtest.Object("Sidecar", "shop/worker", "egress: [{hosts: [./*]}]",
			"workloadSelector: {labels: {serving.knative.dev/configurationGeneration: '"+c.generation+"'}}"))
		status, stdout, stderr := run(t, append([]string{"diff", "--on", saved, "-f", sidecar, "--fail-on", "lost"}, c.flags...)...)
		if status != c.status {
			t.Errorf("%+v: exit status %d\n%s%s", c, status, stdout, stderr)
		}
	}
}

// Scaling a workload up must not hide what the same change does to its requests.
func TestScalingFromZero(t *testing.T) {
	observed := filepath.Join(t.TempDir(), "traffic.csv")
	write(t, observed, "shop,worker,stock.data.svc.cluster.local\nshop,web,cart.shop.svc.cluster.local\n")
	sidecar := meshtest.Object("Sidecar", "shop/worker", "workloadSelector: {labels: {app: worker}}", "egress: [{hosts: [./*]}]")
	named := withEnv("URL", "http://stock.data")
	for _, c := range []struct {
		name, from, to, env, added string
		flags                      []string
		status                     int
		want                       string
	}{
		{"only scaled up", "0", "2", named, "", nil, 0, "2 proxies added"},
		{"observed host omitted", "0", "2", "", sidecar, []string{"--traffic", observed}, 1, "Cause: Sidecar shop/worker added"},
		{"named host omitted", "0", "2", named, sidecar, nil, 1, "hosts: [./*, data/stock.data.svc.cluster.local]"},
		{"named host denied", "0", "2", named, meshtest.Object("AuthorizationPolicy", "data/none", "action: DENY", "rules: [{}]"), nil, 1,
			"used by shop/worker"},
		{"unused host omitted", "0", "2", "", sidecar, nil, 0, "2 proxies added"},
		{"retired with its imports", "2", "0", named, sidecar, []string{"--traffic", observed}, 0, "2 proxies removed"},
	} {
		for _, kind := range []string{"Deployment", "StatefulSet"} {
			mesh := func(replicas string) string {
				return registryOnlyMesh +
					meshtest.Object(kind, "shop/worker", "replicas: "+replicas, "selector: {matchLabels: {app: worker}}", podTemplate(c.env))
			}
			args := []string{"diff", manifestFile(t, mesh(c.from)), manifestFile(t, mesh(c.to)+c.added), "--fail-on", "lost,unreachable"}
			status, stdout, stderr := run(t, append(args, c.flags...)...)
			if status != c.status || !strings.Contains(strings.Join(strings.Fields(stdout), " "), c.want) {
				t.Errorf("%s, %s: exit status %d, want %d and %q\n%s%s", c.name, kind, status, c.status, c.want, stdout, stderr)
			}
		}
	}
}
