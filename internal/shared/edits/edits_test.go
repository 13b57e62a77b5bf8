package edits_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

func TestBetween(t *testing.T) {
	policy := func(name, action string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/"+name, "action: "+action, "rules: [{}]")
	}
	snapshots := meshtest.Load(t,
		policy("edited", "ALLOW")+policy("moved", "ALLOW")+policy("removed", "ALLOW"),
		policy("moved", "ALLOW")+policy("added", "ALLOW")+policy("edited", "DENY"),
	)
	revision := func(snap *snapshot.Snapshot) *edits.Revision {
		objects, err := snap.Objects(false)
		if err != nil {
			t.Fatal(err)
		}
		return edits.NewRevision(snap, &result.Audit{Objects: objects})
	}
	base := revision(snapshots[0])
	head := revision(snapshots[1])
	list := edits.Between(base, head)
	if !list.Kept.Has(edits.Clusters|edits.Routes) || list.Kept.Has(edits.Inbound) {
		t.Errorf("got %+v, want edits that affect only servers", list)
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
	moved := func(snap *snapshot.Snapshot) result.Ref {
		return snapshot.Find(snap.AuthorizationPolicies, snapshot.Key{Kind: "AuthorizationPolicy", Namespace: "shop", Name: "moved"}).Ref()
	}
	places := map[result.Ref]result.Ref{moved(snapshots[0]): moved(snapshots[1]), changed[1]: changed[2], changed[3]: changed[3]}
	for old, want := range places {
		if got := list.Relocate(old); got != want {
			t.Errorf("%v is relocated to %v, want %v", old, got, want)
		}
	}
	if got := edits.Between(revision(snapshots[1]), head).Changed; len(got) > 0 {
		t.Errorf("got %v for another base that equals the head", got)
	}
	if edits.Between(base, edits.NewRevision(snapshots[1], &result.Audit{})).Complete {
		t.Error("an audit without objects gives a complete list")
	}
	snapshots[1].Overrides.IstioVersion = "1.30.3"
	if edits.Between(base, revision(snapshots[1])).Complete {
		t.Error("the list is complete although an override differs")
	}
}
