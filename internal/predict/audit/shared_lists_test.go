package audit_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// faultyMesh has no Sidecars, so its namespaces share most of their configuration. Some of its VirtualServices are shadowed.
func faultyMesh(seed uint64) *snapshot.Snapshot {
	shape := bigmesh.Shape{Seed: seed, Namespaces: 5, Services: 40, Endpoints: 40, Proxies: 40, Rules: 20, VirtualServices: 20, Faults: 20}
	b := snapshot.NewBuilder()
	for o := range shape.Objects() {
		b.Add(o, result.Source{})
	}
	return b.Build()
}

func detailed(t *testing.T, snap *snapshot.Snapshot, namespace string) *result.Audit {
	t.Helper()
	a, err := audit.Run(snap, audit.Options{Details: true, Select: audit.Selection{Namespace: namespace}})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestNamespacesShareOnlyWhatTheyHaveAlone(t *testing.T) {
	for seed := range uint64(3) {
		snap := faultyMesh(seed)
		together := detailed(t, snap, "")
		for i := range together.Groups {
			g := &together.Groups[i]
			if i > 0 && together.Groups[i-1].Scope == g.Scope {
				continue
			}
			got, want := together.ScopeByID(g.Scope), detailed(t, snap, g.Namespace).Scopes[0]
			same := func(a, b *result.Resource) bool { return a.Bytes == b.Bytes && reflect.DeepEqual(a.Parts, b.Parts) }
			if !slices.EqualFunc(got.Resources.RDS, want.Resources.RDS, same) || !slices.Equal(got.Uses, want.Uses) {
				t.Errorf("seed %d: namespace %s has other routes or dependencies when it is computed alone", seed, g.Namespace)
			}
		}
	}
}

func TestCompareIgnoresWhetherListsAreShared(t *testing.T) {
	for seed := range uint64(3) {
		all := faultyMesh(seed)
		fewer := *all
		fewer.Services, fewer.DestinationRules = all.Services[2:], all.DestinationRules[3:]
		base, head := detailed(t, all, ""), detailed(t, &fewer, "")
		got := audit.Compare(base, head, "base", "head")
		for i := range base.Scopes {
			for _, xdsType := range result.Types {
				list := base.Scopes[i].Resources.Of(xdsType)
				*list = slices.Clone(*list)
			}
		}
		if want := audit.Compare(base, head, "base", "head"); len(want.Changes) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: got %+v, want %+v", seed, got.Changes, want.Changes)
		}
	}
}
