package proxymem_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"go/format"
	"math"
	"os"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/shape"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/proxymem"
)

var update = flag.Bool("update", false, "fit the model again, and write coefficients.go")

// sample is a measurement of a real Envoy, with what the model knows about it.
type sample struct {
	Shape            string
	AnonMiB, PeakMiB float64

	counts   proxymem.Counts
	stats    float64
	estimate result.ProxyMemory
}

func readSamples(t *testing.T, name string) (samples []sample) {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text) {
		var s sample
		if err := json.Unmarshal(line, &s); err != nil {
			t.Fatal(err)
		}
		parameters, err := shape.Parse(s.Shape)
		if err != nil {
			t.Fatal(err)
		}
		files, err := load.Bytes(t.Context(), "mesh.yaml", shape.Mesh(parameters), "")
		if err != nil || len(files.Diagnostics) > 0 {
			t.Fatal(err, files.Diagnostics)
		}
		c, err := audit.Compute(files.Snapshot(), audit.Options{Brief: true, Select: audit.Selection{Namespace: "client"}})
		if err != nil {
			t.Fatal(err)
		}
		s.counts, s.estimate = proxymem.CountProxy(&c.Audit.Scopes[0].Resources, &c.Audit.Groups[0].Resources), c.Audit.Proxies[0].Memory
		s.stats = float64(parameters["allstats"])
		samples = append(samples, s)
	}
	return samples
}

// TestUnseenMeshes checks the model on random meshes that are not used for the fit, on waypoints and on Lua filters.
func TestUnseenMeshes(t *testing.T) {
	const peakError = 0.25
	samples := readSamples(t, "testdata/unseen.jsonl")
	if len(samples) < 20 {
		t.Fatalf("only %d measurements", len(samples))
	}
	for _, s := range slices.Concat(samples, readSamples(t, "testdata/waypoints.jsonl"), readSamples(t, "testdata/lua-unseen.jsonl")) {
		start, peak := float64(s.estimate.StartBytes)/(1<<20)/s.AnonMiB-1, float64(s.estimate.PeakBytes)/(1<<20)/s.PeakMiB-1
		t.Logf("start-up %+5.1f%%, peak %+5.1f%%: %s", 100*start, 100*peak, s.Shape)
		if math.Abs(start) > proxymem.Error || math.Abs(peak) > peakError {
			t.Errorf("%s is not within the model's error", s.Shape)
		}
	}
}

type factor int

const (
	fixed factor = iota
	perWorker
	withStats
)

type term struct {
	unit   proxymem.Unit
	factor factor
}

// replacementTerms are for the objects that exist twice during a mesh-wide change.
func replacementTerms() []term {
	return []term{
		{proxymem.Cluster, fixed}, {proxymem.UpstreamTLS, fixed}, {proxymem.Endpoint, fixed},
		{proxymem.Listener, fixed}, {proxymem.Listener, perWorker}, {proxymem.ListenerKB, fixed},
	}
}

func luaTerms() []term {
	return []term{{proxymem.LuaScript, fixed}, {proxymem.LuaScript, perWorker}, {proxymem.LuaKB, fixed}, {proxymem.LuaKB, perWorker}}
}

// startTerms are the coefficients that can differ from zero.
func startTerms() []term {
	list := []term{
		{proxymem.Process, perWorker}, {proxymem.Cluster, perWorker}, {proxymem.Listener, perWorker}, {proxymem.HTTPChain, perWorker},
		{proxymem.Cluster, withStats}, {proxymem.Listener, withStats}, {proxymem.HTTPChain, withStats},
	}
	for unit := range proxymem.Units {
		if unit != proxymem.FilterChain && unit < proxymem.LuaScript {
			list = append(list, term{unit, fixed})
		}
	}
	return list
}

// fit minimizes the squared error, relative to the start-up memory. It drops the terms that get a negative coefficient.
func fit(t *testing.T, samples []sample, active []term, measured func(sample) float64) (model proxymem.Model) {
	t.Helper()
	samples = slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return measured(s) <= 0 })
	for {
		a, b := mat.NewDense(len(samples), len(active), nil), mat.NewVecDense(len(samples), nil)
		for i, s := range samples {
			b.SetVec(i, measured(s)/s.AnonMiB)
			for j, term := range active {
				scale := []float64{fixed: 1, perWorker: float64(s.estimate.Workers), withStats: s.stats}[term.factor]
				a.Set(i, j, s.counts[term.unit]*scale/(s.AnonMiB*(1<<20)))
			}
		}
		var x mat.VecDense
		if err := x.SolveVec(a, b); err != nil {
			t.Fatal(err)
		}
		coefficients := x.RawVector().Data
		if lowest := slices.Min(coefficients); lowest < 0 {
			i := slices.Index(coefficients, lowest)
			active = slices.Delete(active, i, i+1)
			continue
		}
		for j, term := range active {
			cost := &model[term.unit]
			*[]*float64{fixed: &cost.Fixed, perWorker: &cost.PerWorker, withStats: &cost.Stats}[term.factor] = math.Round(coefficients[j])
		}
		return model
	}
}

func TestFit(t *testing.T) {
	if !*update {
		t.Skip("run make proxy-memory-fit")
	}
	// With another xDS server, the same Envoy took about 32 KiB more for each gateway certificate. The fit lies between the two.
	samples := slices.Concat(readSamples(t, "testdata/fitted.jsonl"), readSamples(t, "testdata/other-server.jsonl"))
	withLua := readSamples(t, "testdata/lua-fitted.jsonl")
	names := [proxymem.Units]string{
		"Process", "Cluster", "UpstreamTLS", "Endpoint", "Listener", "ListenerKB", "FilterChain", "HTTPChain", "DownstreamTLS",
		"Route", "Regex", "LuaScript", "LuaKB",
	}
	text := []byte("// Code generated by \"make proxy-memory-fit\". DO NOT EDIT.\n\npackage proxymem\n")
	write := func(name string, terms []term, measured func(sample) float64) {
		model := fit(t, samples, terms, measured)
		scripts := fit(t, withLua, luaTerms(), func(s sample) float64 { // the part that the other units do not explain
			return measured(s) - float64(model.Bytes(&s.counts, s.estimate.Workers, s.stats))/(1<<20)
		})
		copy(model[proxymem.LuaScript:], scripts[proxymem.LuaScript:])
		text = fmt.Appendf(text, "\nvar %s = Model{\n", name)
		for unit, cost := range model {
			if cost != (proxymem.Cost{}) {
				text = fmt.Appendf(text, "%s: {Fixed: %.0f, PerWorker: %.0f, Stats: %.0f},\n", names[unit], cost.Fixed, cost.PerWorker, cost.Stats)
			}
		}
		text = append(text, "}\n"...)
		for _, s := range slices.Concat(samples, withLua) {
			if measured(s) > 0 {
				estimate := float64(model.Bytes(&s.counts, s.estimate.Workers, s.stats)) / (1 << 20)
				t.Logf("%s %+5.1f%%: %s", name, 100*(estimate-measured(s))/s.AnonMiB, s.Shape)
			}
		}
	}
	write("startModel", startTerms(), func(s sample) float64 { return s.AnonMiB })
	write("replacementModel", replacementTerms(), func(s sample) float64 { return s.PeakMiB - s.AnonMiB })
	formatted, err := format.Source(text)
	if err == nil {
		err = os.WriteFile("coefficients.go", formatted, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestZtunnel checks the model against the resident memory of a real ztunnel.
func TestZtunnel(t *testing.T) {
	text, err := os.ReadFile("testdata/ztunnel.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text) {
		var s struct {
			proxymem.ZtunnelCounts
			LocalPods  int
			Idle, Peak float64
		}
		if err := json.Unmarshal(line, &s); err != nil {
			t.Fatal(err)
		}
		if idle, peak := s.Bytes(s.LocalPods); max(math.Abs(float64(idle)/s.Idle-1), math.Abs(float64(peak)/s.Peak-1)) > proxymem.Error {
			t.Errorf("estimated %d and %d bytes for %s", idle, peak, line)
		}
	}
}
