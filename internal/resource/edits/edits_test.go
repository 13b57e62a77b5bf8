package edits_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func revisionOf(t *testing.T, snap *snapshot.Snapshot) *edits.Revision {
	t.Helper()
	objects, err := snap.Objects(false)
	if err != nil {
		t.Fatal(err)
	}
	return edits.NewRevision(snap, &result.Audit{Objects: objects})
}

func TestBetween(t *testing.T) {
	policy := func(name, action string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/"+name, "action: "+action, "rules: [{}]")
	}
	snapshots := meshtest.Load(t,
		policy("edited", "ALLOW")+policy("moved", "ALLOW")+policy("removed", "ALLOW"),
		policy("moved", "ALLOW")+policy("added", "ALLOW")+policy("edited", "DENY"),
	)
	revision := func(snap *snapshot.Snapshot) *edits.Revision { return revisionOf(t, snap) }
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

func TestOnlyRoutesComparesEachCluster(t *testing.T) {
	shop := meshtest.Namespaces("shop")
	route := meshtest.Object("VirtualService", "shop/web", "hosts: [web]", "http: [{route: [{destination: {host: web}}]}]")
	join := func(name, remote string, edit func(*snapshot.Snapshot)) *edits.Revision {
		clusters := meshtest.Load(t, shop, shop+remote)
		clusters[1].MarkRemote(name)
		edit(clusters[1])
		return revisionOf(t, clusters[0].WithCluster(name, clusters[1]))
	}
	keep := func(*snapshot.Snapshot) {}
	base := join("west", "", keep)
	if got := edits.Between(base, join("west", route, keep)); !got.OnlyRoutes || got.Complete || got.CoversConfig {
		t.Errorf("a remote route: got %+v, want only OnlyRoutes", got)
	}
	for name, head := range map[string]*edits.Revision{
		"policy":       join("west", route+meshtest.Object("AuthorizationPolicy", "shop/none"), keep),
		"cluster name": join("north", route, keep),
		"address":      join("west", route, func(s *snapshot.Snapshot) { s.Balancers = map[string][]string{"shop/web": {"192.0.2.1"}} }),
		"unread input": join("west", route, func(s *snapshot.Snapshot) { s.NetworkPoliciesUnread = true }),
	} {
		if edits.Between(base, head).OnlyRoutes {
			t.Errorf("%s: the difference in the remote cluster is ignored", name)
		}
	}
}

func TestOfExports(t *testing.T) {
	base := meshtest.Load(t, meshtest.Object("Service", "shop/web", "ports: [{port: 80}]"))[0]
	annotated := func(key string) *snapshot.Snapshot {
		head := *base
		head.Services = slices.Clone(base.Services)
		head.Services[0].Annotations = map[string]string{key: "."}
		return &head
	}
	hidden := annotated("networking.istio.io/exportTo")
	if got := edits.OfExports(base, hidden); !got.Complete || len(got.Changed) != 2 || got.Kept != edits.Topology {
		t.Errorf("got %+v, want both versions of the Service", got)
	}
	hidden.Overrides.IstioVersion = "1.30.3"
	if edits.OfExports(base, hidden).Complete || edits.OfExports(base, annotated("other")).Complete {
		t.Error("the list is complete although something else differs")
	}
}
