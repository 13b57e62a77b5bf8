package costtext

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestRemainderIncludesOmittedRows(t *testing.T) {
	service := result.Ref{Kind: "Service"}
	resources := []result.ResourceCost{
		{Object: service, Total: 100}, {Object: service, Total: 50, Unused: 1}, {Object: result.Ref{Kind: "EnvoyFilter"}, Total: 40},
		{Object: service, Total: 30}, {Object: service, Total: 30},
	}
	rows := WithCompleteRemainders([]result.ResourceCost{resources[0], {Object: service, Total: 60, Merged: 2, Namespaces: 2}}, resources)
	if RankedName(rows, 1) != "3 other Services" || rows[1].Total != 50+30+30 || rows[1].Unused != 1 {
		t.Errorf("got %+v", rows)
	}
}

func TestControlPlanes(t *testing.T) {
	istiod := result.Ref{Kind: "Deployment", Name: "istiod"}
	stable := result.ControlPlane{Revision: "stable", Version: "1.30.3", Ref: istiod}
	canary := result.ControlPlane{Revision: "canary", Version: "1.31.0", Ref: istiod}
	filtered := canary
	filtered.Flags = map[string]string{"PILOT_FILTER_GATEWAY_CLUSTER_CONFIG": "true"}
	for want, planes := range map[string][]result.ControlPlane{
		"1.32.0 (assumed), gateway cluster filter off (assumed)":                                  {{Version: "1.32.0", VersionAssumed: true}},
		"1.30.3 and 1.31.0, gateway cluster filter off":                                           {stable, canary, stable},
		"1.30.3 (stable), gateway cluster filter off; 1.31.0 (canary), gateway cluster filter on": {stable, filtered},
	} {
		if got := ControlPlanes(&result.MeshInfo{ControlPlanes: planes}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
