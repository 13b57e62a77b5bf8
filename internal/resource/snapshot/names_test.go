package snapshot_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestNearly(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"web-gatway", "web-gateway", true},
		{"plattform", "platform", true},
		{"crat", "cart", true},
		{"apps", "app", true},
		{"reviewz", "reviews", true},
		{"webgateway", "web-gateway", true},
		{"erp.legcy.svc.cluster.local", "erp.legacy.svc.cluster.local", true},
		{"cart.shop.svc.cluster.lcoal", "cart.shop.svc.cluster.local", true},
		// People who have one of these have the other, too.
		{"team-a", "team-b", false},
		{"db1", "db2", false},
		{"db", "db2", false},
		{"reviews-v1", "reviews-v11", false},
		{"api", "app", false},
		{"http-gateway", "https-gateway", false},
		{"eu.example.com", "us.example.com", false},
		{"a.example.com", "example.com", false},
		{"store", "score", false},
		{"core", "score", false},
		{"cart", "web", false},
	} {
		if snapshot.Nearly(c.a, c.b) != c.want || snapshot.Nearly(c.b, c.a) != c.want {
			t.Errorf("%s and %s: want %v", c.a, c.b, c.want)
		}
	}
}
