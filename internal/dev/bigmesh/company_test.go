package bigmesh_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/lint"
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

// BenchmarkCompany measures each step of scoping a company's mesh, and reports medians. BIGMESH_SERVICES lists the sizes.
// The unit of "times-scope" is the scope command of BIGMESH_REFERENCE, another build of the plugin, or else of the same build.
func BenchmarkCompany(b *testing.B) {
	w := newWorkspace(b)
	for _, size := range strings.Fields(cmp.Or(os.Getenv("BIGMESH_SERVICES"), "1000 3000")) {
		services, err := strconv.Atoi(size)
		if err != nil {
			b.Fatalf("BIGMESH_SERVICES: %v", err)
		}
		company := bigmesh.NewCompany(services, 1)
		b.Run(size+"/habits", func(b *testing.B) { w.scopeCompany(b, company, company.Habits) })
		b.Run(size+"/control", func(b *testing.B) { w.scopeCompany(b, company, company.Control) })
	}
}

func (w *workspace) scopeCompany(b *testing.B, company bigmesh.Company, additions string) {
	w.write(b, "mesh.yaml", company.Manifests+additions)
	w.write(b, "traffic.csv", company.Traffic)
	w.write(b, "route.yaml", company.Route)
	reference := cmp.Or(os.Getenv("BIGMESH_REFERENCE"), w.plugin)
	w.run(b, reference, "snapshot -f mesh.yaml -o before.snap")
	const suggest, diff = "suggest --traffic traffic.csv -f ", "diff --fail-on lost --base before.snap -f "
	seconds, peaks := map[string][]float64{}, map[string]float64{}
	measure := func(step, program, args string) {
		cpu, megabytes := w.run(b, program, args)
		seconds[step] = append(seconds[step], cpu)
		peaks[step] = max(peaks[step], megabytes)
	}
	for b.Loop() {
		measure("reference", reference, "scope -f before.snap")
		measure("scope", w.plugin, "scope -f before.snap")
		for _, level := range []string{"namespace", "workload"} {
			if err := os.RemoveAll(filepath.Join(w.dir, "sidecars.yaml")); err != nil {
				b.Fatal(err)
			}
			measure("suggest-"+level, w.plugin, suggest+"before.snap --update sidecars.yaml --per "+level)
			measure("diff-"+level, w.plugin, diff+"sidecars.yaml --traffic traffic.csv")
		}
		w.run(b, w.plugin, "snapshot -f mesh.yaml -f sidecars.yaml -o after.snap")
		measure("check", w.plugin, suggest+"after.snap --check")
		measure("lint", w.plugin, "lint -f before.snap")
		measure("route", w.plugin, diff+"route.yaml")
	}
	median := func(step string) float64 { return slices.Sorted(slices.Values(seconds[step]))[len(seconds[step])/2] }
	b.ReportMetric(0, "ns/op")
	for step := range seconds {
		b.ReportMetric(median(step), step+"-cpu-s")
		b.ReportMetric(median(step)/median("reference"), step+"-times-scope")
		b.ReportMetric(peaks[step], step+"-peak-MB")
	}
}
