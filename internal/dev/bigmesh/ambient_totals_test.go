package bigmesh_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

var mixedMesh = bigmesh.Shape{Namespaces: 6, Services: 24, Endpoints: 48, Shared: 2, Proxies: 6, Policies: 6, External: 2, Ztunnels: 3}

func TestAmbientBytesAreAttributedOnce(t *testing.T) {
	c, err := audit.Compute(snapshotOf(mixedMesh), audit.Options{})
	if err != nil {
		t.Fatal(err)
	}
	a, usage := c.Audit, make([]int64, len(c.Audit.Services))
	for scope := range c.Usage() {
		for i, bytes := range scope.Bytes {
			usage[i] += bytes
		}
	}
	var total int64
	for i, s := range a.Services {
		total += s.Total
		// Every service has an endpoint, and there are no Sidecars, so each proxy receives something for it.
		if s.Total != usage[i] || s.Proxies != len(a.Proxies) {
			t.Errorf("%s: %d bytes on %d proxies, want %d on %d", s.Host, s.Total, s.Proxies, usage[i], len(a.Proxies))
		}
	}
	for _, rest := range a.Remainder {
		total += rest.Total
	}
	if total != a.Mesh.Totals.Bytes {
		t.Errorf("services and remainder add up to %d bytes, want %d", total, a.Mesh.Totals.Bytes)
	}
}

// A policy changes the workloads that proxies in all namespaces receive, even if their other resources are reused.
func TestAmbientChangeEqualsFullPrediction(t *testing.T) {
	before := snapshotOf(mixedMesh)
	after := *before
	after.AuthorizationPolicies = before.AuthorizationPolicies[1:]
	base, err := audit.Compute(before, audit.Options{Details: true})
	if err != nil {
		t.Fatal(err)
	}
	reused, err := base.Change(&after, nil)
	if err != nil {
		t.Fatal(err)
	}
	sameSize := func(a, b result.Group) bool {
		return a.Bytes == b.Bytes && a.Counts == b.Counts && a.Proxies == b.Proxies
	}
	full, err := audit.Run(&after, audit.Options{Details: true})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.EqualFunc(reused.Audit.Groups, full.Groups, sameSize) || slices.EqualFunc(base.Audit.Groups, full.Groups, sameSize) {
		t.Errorf("totals: base %v, reused %v, full %v", base.Audit.Mesh.Totals, reused.Audit.Mesh.Totals, full.Mesh.Totals)
	}
}
