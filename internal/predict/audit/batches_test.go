package audit_test

import (
	"encoding/json"
	"path/filepath"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// A mesh that is computed in batches at the same time has the answer of one that
// is not.
func TestBatchesMakeNoDifference(t *testing.T) {
	shape := bigmesh.Shape{
		Namespaces: 6, Services: 40, Endpoints: 80, Proxies: 80, Rules: 8, VirtualServices: 20, External: 3,
		Sidecars: 5, Imports: 1, Gateways: 6, Headless: 1, HeadlessPods: 3,
	}
	b := snapshot.NewBuilder()
	for o := range shape.Objects() {
		b.Add(o, result.Source{})
	}
	snap := b.Build()
	run := func(o audit.Options) *result.Audit {
		a, err := audit.Run(snap, o)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	for name, o := range map[string]audit.Options{"brief": {Brief: true}, "whole": {}, "details": {Details: true}} {
		t.Run(name, func(t *testing.T) {
			whole := run(o)
			if len(whole.Reasons) == 0 {
				t.Fatal("no reasons")
			}
			defer audit.SetBatches(10)()
			done := 0
			o.Progress = func(n, total int) {
				if n < done || n > total {
					t.Errorf("%d of %d proxies are done, after %d", n, total, done)
				}
				done = n
			}
			if diff := gocmp.Diff(whole, run(o), gocmp.AllowUnexported(result.Ref{})); diff != "" {
				t.Errorf("(-whole +batches):\n%.4000s", diff)
			}
			if done != len(whole.Proxies) {
				t.Errorf("%d proxies are done of %d", done, len(whole.Proxies))
			}
		})
	}
}

func TestBatchesOfNamespacesWithRulesMakeNoDifference(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/oracle/1.31/*.yaml.gz")
	if err != nil || len(files) < 20 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	step := recordedStep()
	if testing.Short() {
		step = 20
	}
	for i := 0; i < len(files); i += step {
		snap, o := readSnapshot(t, files[i]), []audit.Options{{Brief: true}, {Details: true, Messages: true}, {}}[i%3]
		encoded := func() string {
			a, err := audit.Run(snap, o)
			if err != nil {
				t.Fatal(err)
			}
			text, err := json.MarshalIndent(a, "", " ")
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}
		want := encoded()
		undo := audit.SetBatches(1)
		got := encoded()
		if undo(); got != want {
			t.Errorf("%s (-whole +batches):\n%.2000s", filepath.Base(files[i]), gocmp.Diff(want, got))
		}
	}
}

func TestWorkerMakesNoDifference(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/oracle/1.31/*.yaml.gz")
	if err != nil || len(files) < 20 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	for i := 0; i < len(files); i += recordedStep() {
		snap, o := readSnapshot(t, files[i]), []audit.Options{{Brief: true}, {Details: true, Messages: true}, {}}[i%3]
		encoded := func() string {
			a, err := audit.Run(snap, o)
			if err != nil {
				t.Fatal(err)
			}
			text, err := json.Marshal(a)
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}
		want, undo := encoded(), audit.UseWorker()
		got := encoded()
		if undo(); got != want {
			t.Errorf("%s: the reports differ", filepath.Base(files[i]))
		}
	}
}

// recordedStep samples the recorded random meshes. It is no multiple of 3, so that the sample still meets all three options.
func recordedStep() int {
	if meshtest.Thorough() {
		return 2
	}
	return 4
}
