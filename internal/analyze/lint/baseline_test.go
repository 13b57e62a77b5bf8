package lint

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestBaselineSurvivesRewording(t *testing.T) {
	stored := result.Finding{
		Rule: "MA1004", Object: result.Ref{Kind: "VirtualService", Namespace: "shop", Name: "cart"},
		Field:   "spec.http[0].route[0].destination",
		Message: "routes lead to subset canary of cart.shop.svc.cluster.local, which no DestinationRule defines, only v1",
	}
	const moved = "spec.http[1].route[0].destination"
	for _, c := range []struct {
		name, field, subject string
		reported             int
	}{
		{"same field", stored.Field, "canary of cart", 0},
		{"moved route", moved, "canary of cart", 0},
		{"other subset", moved, "stable of cart", 1},
		{"other host", moved, "canary of web", 1},
		{"other section", "spec.tcp[0].route[0].destination", "canary of cart", 1},
	} {
		current := &finding{Finding: stored}
		current.Field, current.Cause = c.field, definedSubsets([]string{"v1"})
		current.Message = "no DestinationRule defines subset " + c.subject + ".shop.svc.cluster.local"
		// The duplicate checks that one stored finding cannot hide two.
		if got := withoutBaseline([]*finding{current, new(*current)}, []result.Finding{stored}); len(got) != c.reported+1 {
			t.Errorf("%s: %d findings reported, want %d", c.name, len(got), c.reported+1)
		}
	}
}
