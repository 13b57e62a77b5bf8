package explain

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// redirectNote describes the failure that awaits a client that follows a redirect, or returns "".
// It omits the failures that other credentials, or a load balancer that terminates TLS, would avoid.
func redirectNote(p *dataplane.Path) string {
	if p.Target == nil || p.Target.Outcome.Status == 0 {
		return ""
	}
	switch o, r := &p.Target.Outcome, p.Target.Steps[0].Flow.Request; o.Reason {
	case dataplane.NoRoute, dataplane.NoCluster, dataplane.NoHealthyUpstream:
		return fmt.Sprintf("A client that follows the redirect gets %s from %s://%s%s.",
			strings.TrimSpace(fmt.Sprint(o.Status, " ", o.Flag)), r.Scheme, r.Authority(), r.Path)
	default:
		return ""
	}
}
