package accept_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
)

// Earlier releases stored the placeholder for a share that depends on a Secret. Reports now have the share 0.
func TestStoredShares(t *testing.T) {
	for _, c := range []struct {
		share    float64
		stored   string
		accepted bool
	}{
		{0, "503 NoCluster for 17%", true},
		{0, "503 NoCluster for an unknown share", true},
		{0, "503 NoHealthyUpstream for 17%", false},
		{0.5, "503 NoCluster for 17%", false},
		{1, "503 NoCluster for an unknown share", false},
	} {
		after := result.Outcome{Status: 503, Reason: "NoCluster", Share: c.share}
		d := &result.Diff{Calls: []result.CallChange{{Fate: result.CallFails, Host: "cart", After: after}}}
		accept.Apply(d, []*accept.File{{Requests: []accept.Request{{Host: "cart", Outcome: c.stored}}}}, nil)
		if got := d.Calls[0].Accepted != nil; got != c.accepted {
			t.Errorf("%q accepts the share %g: %t, want %t", c.stored, c.share, got, c.accepted)
		}
	}
}
