package change_test

import (
	"reflect"
	"runtime"
	"testing"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestConcurrentDiffAgreesWithOneCore(t *testing.T) {
	builder := snapshot.NewBuilder()
	for o := range (bigmesh.Shape{Namespaces: 6, Services: 450, Endpoints: 450, Proxies: 450, Rules: 40, Policies: 40, Faults: 10}).Objects() {
		builder.Add(o, result.Source{})
	}
	base := builder.Build()
	head := *base
	head.PeerAuthentications = []snapshot.Config[*security.PeerAuthentication]{{
		Meta: snapshot.Meta{Kind: "PeerAuthentication", Namespace: "istio-system", Name: "default"},
		Spec: &security.PeerAuthentication{Mtls: &security.PeerAuthentication_MutualTLS{Mode: security.PeerAuthentication_MutualTLS_STRICT}},
	}}
	before, err := audit.Compute(base, audit.Options{Details: true, Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	after, err := before.Change(&head, nil)
	if err != nil {
		t.Fatal(err)
	}
	diffOn := func(cores int) *result.Diff {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
		d, err := change.Diff(t.Context(), change.SideOf(before, "base"), change.SideOf(after, "head"), change.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if got, want := diffOn(3), diffOn(1); len(want.Calls) == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %d findings, want %d (not 0) and an equal report", len(got.Calls), len(want.Calls))
	}
}
