package costtext

import (
	"fmt"
	"slices"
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

func TestCompleteRankingHasEachResourceOnce(t *testing.T) {
	service := func(namespace, name string) result.Ref {
		return result.Ref{Kind: "Service", Namespace: namespace, Name: name}
	}
	costs := &result.Costs{
		Largest: []result.ResourceCost{
			{Object: service("jobs", "a"), Total: 60, Merged: 2}, {Object: service("shop", "web"), Total: 50},
			{Object: service("x", "c"), Total: 75, Merged: 2, Namespaces: 2},
		},
		Resources: []result.ResourceCost{
			{Object: service("shop", "web"), Total: 50, LargestRow: 2}, {Object: service("x", "c"), Total: 40, LargestRow: 3},
			{Object: service("y", "d"), Total: 35, LargestRow: 3}, {Object: service("jobs", "a"), Total: 30, LargestRow: 1},
			{Object: service("jobs", "b"), Total: 30, LargestRow: 1}, {Object: service("z", "e"), Total: 1},
		},
	}
	var got []string
	for _, row := range CompleteRanking(costs) {
		got = append(got, fmt.Sprint(row.Name, row.Members))
	}
	want := []string{
		"2 Services in jobs[Service jobs/a Service jobs/b]", "Service shop/web[]", "Service x/c[]", "Service y/d[]", "Service z/e[]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
