package bigmesh_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestCompanyIsHealthy(t *testing.T) {
	company := bigmesh.NewCompany(60, 1)
	if company != bigmesh.NewCompany(60, 1) {
		t.Error("the same seed generates another mesh")
	}
	snap := meshtest.Load(t, company.Manifests)[0]
	if want := 60 + 3; len(snap.Services) != want { // with istiod and two gateways
		t.Errorf("got %d Services, want %d", len(snap.Services), want)
	}
	report, err := lint.Run(snap, lint.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Findings) > 0 {
		t.Errorf("got findings: %+v", report.Findings)
	}
}

// BenchmarkCompany measures each step of scoping a company's mesh. BIGMESH_SERVICES lists the sizes.
// If BIGMESH_REFERENCE names another build of the plugin, the two take turns, and the benchmark also reports their ratios.
func BenchmarkCompany(b *testing.B) {
	w := newWorkspace(b)
	for _, services := range sizesFrom(b, "BIGMESH_SERVICES", "1000 4000") {
		size := strconv.Itoa(services)
		company := bigmesh.NewCompany(services, 1)
		b.Run(size+"/habits", func(b *testing.B) { w.scopeCompany(b, company, company.Habits) })
		b.Run(size+"/control", func(b *testing.B) { w.scopeCompany(b, company, company.Control) })
	}
}

// BenchmarkLivedIn is like BenchmarkCompany, for a cluster with zones, tracing and endpoints on every node. BIGMESH_NODES lists the sizes.
// The ambient cluster, and each of the two primaries, has a third of those nodes.
func BenchmarkLivedIn(b *testing.B) {
	w := newWorkspace(b)
	for _, nodes := range sizesFrom(b, "BIGMESH_NODES", "360") {
		b.Run(fmt.Sprint(nodes, "/nodes"), func(b *testing.B) { w.scopeCompany(b, bigmesh.NewLivedIn(nodes).Company(), "") })
		third := bigmesh.NewLivedIn(max(nodes/3, 1))
		b.Run(fmt.Sprint(third.Nodes, "/ambient"), func(b *testing.B) { w.scopeCompany(b, third.Ambient(), "", "route", "lint") })
		b.Run(fmt.Sprint(2*third.Nodes, "/multicluster"), func(b *testing.B) { w.scopeCompany(b, third.TwoPrimaries(), "", "route", "lint") })
	}
}

func sizesFrom(b *testing.B, variable, defaults string) (sizes []int) {
	b.Helper()
	for _, text := range strings.Fields(cmp.Or(os.Getenv(variable), defaults)) {
		size, err := strconv.Atoi(text)
		if err != nil {
			b.Fatalf("%s: %v", variable, err)
		}
		sizes = append(sizes, size)
	}
	return sizes
}

// scopeCompany runs the named tasks, or all of them.
func (w *workspace) scopeCompany(b *testing.B, company bigmesh.Company, additions string, tasks ...string) {
	w.write(b, "mesh.yaml", company.Manifests+additions)
	w.write(b, "traffic.csv", company.Traffic)
	w.write(b, "route.yaml", company.Route)
	programs := []string{w.plugin}
	if reference := os.Getenv("BIGMESH_REFERENCE"); reference != "" {
		programs = append(programs, reference)
	}
	save := "snapshot -f mesh.yaml -o before.snap"
	if company.Remote != "" {
		w.write(b, "remote.yaml", company.Remote)
		save += " --remote " + bigmesh.RemoteCluster + "=remote.yaml"
	}
	w.run(b, programs[len(programs)-1], save) // an earlier build cannot read a newer format
	const (
		suggest = "suggest --traffic traffic.csv -f before.snap --update sidecars.yaml --per "
		diff    = "diff --fail-on lost --base before.snap -f "
	)
	checkSidecars := step{"diff", diff + "sidecars.yaml --traffic traffic.csv"}
	for _, task := range []struct {
		name  string
		steps []step
	}{
		{"sidecars", []step{{"scope", "scope -f before.snap"}, {"suggest", suggest + "namespace"}, checkSidecars}},
		{"route", []step{{"diff", diff + "route.yaml"}}},
		{"lint", []step{{"lint", "lint -f before.snap"}}},
		{"workloads", []step{
			{"suggest", suggest + "workload"}, checkSidecars,
			{"snapshot", "snapshot -f mesh.yaml -f sidecars.yaml -o after.snap"},
			{"check", "suggest --traffic traffic.csv -f after.snap --check"},
		}},
	} {
		if len(tasks) == 0 || slices.Contains(tasks, task.name) {
			b.Run(task.name, func(b *testing.B) { w.measureTask(b, programs, task.steps) })
		}
	}
}

type step struct{ name, args string }

// measureTask reports the mean cost of each step, and of all steps together.
func (w *workspace) measureTask(b *testing.B, programs []string, steps []step) {
	totals := map[string][]usage{}
	add := func(name string, used []usage) {
		if totals[name] == nil {
			totals[name] = make([]usage, len(used))
		}
		for i := range used {
			totals[name][i].add(used[i])
		}
	}
	for b.Loop() {
		var dirs []string
		for range programs {
			dirs = append(dirs, w.copyFiles(b, "mesh.yaml", "before.snap", "traffic.csv", "route.yaml"))
		}
		for _, s := range steps {
			used := runInTurns(b, programs, dirs, s.args)
			add(s.name, used)
			if len(steps) > 1 {
				add("all", used)
			}
		}
	}
	b.ReportMetric(0, "ns/op")
	for name, used := range totals {
		b.ReportMetric(used[0].cpuSeconds/float64(b.N), name+"-cpu-s")
		b.ReportMetric(used[0].elapsed.Seconds()/float64(b.N), name+"-elapsed-s")
		b.ReportMetric(used[0].peakMegabytes, name+"-peak-MB")
		if len(used) > 1 {
			b.ReportMetric(used[0].cpuSeconds/used[1].cpuSeconds, name+"-cpu-ratio")
			b.ReportMetric(used[0].elapsed.Seconds()/used[1].elapsed.Seconds(), name+"-elapsed-ratio")
			b.ReportMetric(used[0].peakMegabytes/used[1].peakMegabytes, name+"-peak-ratio")
		}
	}
}

// copyFiles returns a new directory with some files of the workspace.
func (w *workspace) copyFiles(b *testing.B, names ...string) string {
	b.Helper()
	copied := workspace{dir: b.TempDir()}
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(w.dir, name))
		if err != nil {
			b.Fatal(err)
		}
		copied.write(b, name, string(text))
	}
	return copied.dir
}
