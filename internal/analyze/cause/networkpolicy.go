package cause

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Blocked returns the NetworkPolicies that isolate a pod without allowing a connection. A rule in any of them would allow it.
func Blocked(b *dataplane.Block) (out []result.Cause) {
	c := result.Cause{Field: "spec.ingress", Text: fmt.Sprintf("no rule allows traffic from %s to %s on port %d", b.From, b.To, b.Port)}
	if b.Port == mesh.HBONEPort {
		c.Word, c.Text = HBONEBlocked, c.Text+", the HBONE tunnel port that ambient mode uses instead of the application's port"
	}
	if b.Egress {
		c.Field = "spec.egress"
	}
	if b.Verdict == netpol.Unknown {
		c.Text = fmt.Sprintf("whether %s can reach %s on port %d depends on %s", b.From, b.To, b.Port, b.DependsOn)
	}
	for _, c.Object = range b.Policies {
		out = append(out, c)
	}
	return out
}
