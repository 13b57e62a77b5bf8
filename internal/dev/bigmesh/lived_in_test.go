package bigmesh_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// The tests of sharing would pass without checking anything if the mesh lost one of these features.
func TestLivedInProxiesDiffer(t *testing.T) {
	shape := bigmesh.SmallLivedIn
	c, err := audit.Compute(meshtest.Load(t, shape.Company().Manifests)[0], audit.Options{Watch: []string{"LDS-9"}})
	if err != nil {
		t.Fatal(err)
	}
	const zones = 3
	if got, want := len(c.Audit.Scopes), shape.Teams*zones; got != want {
		t.Errorf("got %d scopes, want %d", got, want)
	}
	sizes := map[int64]bool{}
	for _, s := range c.Audit.Scopes {
		nodeListeners := slices.DeleteFunc(slices.Clone(s.Resources.LDS), func(l *result.Resource) bool {
			return l.Service != "node-exporter.monitoring.svc.cluster.local"
		})
		if len(nodeListeners) != shape.Nodes {
			t.Fatalf("scope %s has %d listeners for node-exporter, want one for each of %d nodes", s.ID, len(nodeListeners), shape.Nodes)
		}
		group := &c.Audit.Groups[slices.IndexFunc(c.Audit.Groups, func(g result.Group) bool { return g.Scope == s.ID })]
		for _, l := range c.Audit.Resolve(group).LDS {
			if l.Name == nodeListeners[0].Name {
				sizes[l.Bytes] = true
			}
		}
		if len(c.TurnedAwayIn(s.ID)) == 0 {
			t.Errorf("scope %s has no conflict between the kubelet Services", s.ID)
		}
	}
	if len(sizes) <= shape.Teams {
		t.Errorf("a listener has %d sizes in %d namespaces, so no two zones differ", len(sizes), shape.Teams)
	}
}
