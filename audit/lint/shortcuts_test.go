package lint

import (
	"reflect"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/edit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/bigmesh"
)

// faultyMesh has more clusters than maxClustersPerTry.
func faultyMesh() *snapshot.Snapshot {
	shape := bigmesh.Shape{Namespaces: 24, Services: 200, Endpoints: 200, Proxies: 200, Rules: 60, Policies: 20, Faults: 40}
	b := snapshot.NewBuilder()
	for o := range shape.Objects() {
		b.Add(o, result.Source{})
	}
	return b.Build()
}

func TestExcerptAgreesWithWholeMesh(t *testing.T) {
	o := &Options{Rules: Rules}
	computed, err := compute(faultyMesh(), o)
	if err != nil {
		t.Fatal(err)
	}
	p, verdicts := judged(computed, o), map[bool]int{}
	for _, f := range p.findings {
		if f.dead == nil || len(f.edits) == 0 || verdicts[true] == 3 {
			continue
		}
		route := p.destinationOf(f.dead)
		useless := result.Fix{Object: route.object, Field: route.field, YAML: "subset: missing"}
		for _, e := range []result.Fix{f.edits[0], useless} {
			if p.excerptFor(&e, f) == nil {
				t.Fatal("the mesh is too small for an excerpt")
			}
			want := false
			if edited, err := edit.Apply(p.input(), &e); err == nil {
				whole, err := compute(edited, o)
				want = err == nil && improves(p, newPass(whole, o), f, Rules)
			}
			if verdicts[want]++; p.resolves(&e, f, o) != want {
				t.Errorf("%s, fix %q: the whole mesh gives %t, and the excerpt does not", f.Message, e.YAML, want)
			}
		}
	}
	if verdicts[true] == 0 || verdicts[false] == 0 || len(p.controls) == 0 {
		t.Errorf("got the verdicts %v from %d excerpts, want some of each", verdicts, len(p.controls))
	}
}

// Compare skips the causes of old findings, but must report what two complete passes give.
func TestCompareAgreesWithCompletePasses(t *testing.T) {
	all := faultyMesh()
	fewer := *all
	fewer.VirtualServices, fewer.AuthorizationPolicies = all.VirtualServices[4:], all.AuthorizationPolicies[1:]
	var sides [2]*audit.Computation
	for i, snap := range []*snapshot.Snapshot{&fewer, all} {
		var err error
		if sides[i], err = audit.Compute(snap, audit.Options{Details: true, Messages: true, Watch: Watched}); err != nil {
			t.Fatal(err)
		}
	}
	for _, pair := range [][2]*audit.Computation{{sides[0], sides[1]}, {sides[1], sides[0]}} {
		got, o := audit.Compare(pair[0].Audit, pair[1].Audit, "base", "head"), &Options{Rules: Rules}
		want := *got
		Compare(pair[0], pair[1], got, *o)
		compareFindings(judged(pair[0], o), judged(pair[1], o), &want, o)
		if len(want.Findings.New)+len(want.Findings.Fixed) == 0 || !reflect.DeepEqual(got.Findings, want.Findings) {
			t.Errorf("got %+v, want %+v", got.Findings, want.Findings)
		}
	}
}
