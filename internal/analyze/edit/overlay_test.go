package edit_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/edit"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// TestApplyReplacesSelector edits a generated Service whose selector another manager owns, also in an excerpt of the mesh.
func TestApplyReplacesSelector(t *testing.T) {
	whole := meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/cart"}.String()+
		meshtest.Object("Service", "shop/cart", "selector: {app: cart, tier: none}", "ports: [{name: http, port: 80}]"))[0]
	key := snapshot.Key{Kind: "Service", Namespace: "shop", Name: "cart"}
	original := snapshot.Find(whole.Services, key)
	original.Ownership = &snapshot.Ownership{Recorded: true, Applied: []string{"spec.selector.app"}}
	original.Labels = map[string]string{snapshot.PlaceholderLabel: "true"}
	original.Provenance = &snapshot.Provenance{Manifest: snapshot.OwnerRef{Kind: "Canary", Name: "cart"}}
	for _, before := range []*snapshot.Snapshot{whole, whole.Around(map[string]bool{"shop": true})} {
		after, err := edit.Apply(before, &result.Fix{Object: original.Ref(), Field: "spec", YAML: "selector: {app: cart}"})
		if err != nil {
			t.Fatal(err)
		}
		got := snapshot.Find(after.Services, key)
		if len(got.Spec.Selector) != 1 || !got.Placeholder() || got.Provenance != original.Provenance || got.Source != original.Source {
			t.Errorf("got %+v with the selector %v", got.Meta, got.Spec.Selector)
		}
		if !slices.ContainsFunc(after.Slices, func(s snapshot.EndpointSlice) bool { return s.Service == "cart" && len(s.Endpoints) == 1 }) {
			t.Errorf("the pod is no endpoint: %+v", after.Slices)
		}
	}
}
