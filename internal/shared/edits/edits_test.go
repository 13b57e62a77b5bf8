package edits_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

func TestBetween(t *testing.T) {
	policy := func(name, action string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/"+name, "action: "+action, "rules: [{}]")
	}
	var sides []edits.Side
	for _, snap := range meshtest.Load(t,
		policy("edited", "ALLOW")+policy("moved", "ALLOW")+policy("removed", "ALLOW"),
		policy("moved", "ALLOW")+policy("added", "ALLOW")+policy("edited", "DENY"),
	) {
		objects, err := snap.Objects(false)
		if err != nil {
			t.Fatal(err)
		}
		sides = append(sides, edits.Side{Snapshot: snap, Audit: &result.Audit{Objects: objects}})
	}
	list := edits.Between(sides[0], sides[1])
	if !list.Kept.Has(edits.Clusters|edits.Routes) || list.Kept.Has(edits.Inbound) || len(list.Moved) != 2 {
		t.Errorf("got %+v, want two moved policies that affect only servers", list)
	}
	changed, complete := list.Changed, list.Complete
	var names []string
	for _, object := range changed {
		names = append(names, object.Name)
	}
	if want := []string{"added", "edited", "edited", "removed"}; !complete || !slices.Equal(names, want) {
		t.Fatalf("got %v, complete: %t; want %v", names, complete, want)
	}
	if changed[1].Source.Line > changed[2].Source.Line {
		t.Errorf("the head's version comes first: %v", changed[1:3])
	}
	if edits.Between(sides[0], edits.Side{Snapshot: sides[1].Snapshot, Audit: &result.Audit{}}).Complete {
		t.Error("an audit without objects gives a complete list")
	}
	sides[1].Snapshot.Overrides.IstioVersion = "1.30.3"
	if edits.Between(sides[0], sides[1]).Complete {
		t.Error("the list is complete although an override differs")
	}
}
