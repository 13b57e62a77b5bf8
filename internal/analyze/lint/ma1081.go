package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// A warning, because the cluster can have policies that the input lacks, and a monitor can be left without a Prometheus.
var systemClientBlocked = &Rule{
	ID: "MA1081", Name: "webhook-or-scrape-blocked", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "PeerAuthentication", "Namespace", "Service", "Pod"},
	Run: func(p *Pass) {
		network := p.Ways.Network()
		reported := map[saying]bool{}
		for _, r := range network.SystemRequests() {
			if r.Source.System == dataplane.Istiod { // see MA1032
				continue
			}
			if r.Filtered || r.UnknownClass {
				continue
			}
			// Many manifests have scrape annotations that nothing reads.
			if r.Target != "" && r.Object.Kind != "PodMonitor" && r.Object.Kind != "ServiceMonitor" && r.Source.Namespace == "" {
				continue
			}
			ends, err := p.Ways.Trace(r.Request)
			if err != nil {
				continue
			}
			e := follow.Worst(ends)
			if r.PassesWithCertificate(&e.Path) {
				continue
			}
			last := e.Path.Last()
			isIstiod := r.Target == "" && r.Object.Kind == "Deployment" && last.Block != nil
			if !e.Path.Outcome.Failed() || !last.Flow.At.InMesh() && !isIstiod || last.Startup != nil || last.Hop == dataplane.DNS {
				continue
			}
			f := result.Finding{Object: r.Object, Field: r.Field, Message: fmt.Sprintf("the API server cannot reach %s:%d", r.Host, r.Port)}
			if r.Target != "" {
				f.Message = fmt.Sprintf("Prometheus cannot scrape port %d of %s", r.Port, r.Target)
			} else if r.Source.System == dataplane.Flagger {
				f.Message = fmt.Sprintf("Flagger cannot reach %s:%d", r.Host, r.Port)
			}
			f.Cause = p.describeBlocker(&e)
			// The webhooks of one configuration usually share their Service.
			if key := (saying{object: f.Object, message: f.Message, cause: f.Cause}); !reported[key] {
				reported[key] = true
				p.Report(f)
			}
		}
	},
}

// describeBlocker describes the policy that blocks a request, or otherwise its first cause. It returns "" if there is none.
func (p *Pass) describeBlocker(e *follow.End) string {
	causes := explain.Causes(p.Ways, e)
	isPolicy := func(c result.Cause) bool {
		return c.Object.Kind == "PeerAuthentication" || c.Object.Kind == "AuthorizationPolicy" || c.Object.Kind == "NetworkPolicy"
	}
	causes = causes[max(slices.IndexFunc(causes, isPolicy), 0):]
	switch {
	case len(causes) == 0:
		return ""
	case causes[0].Object.IsZero():
		return sentence(causes[0].Text)
	}
	return refText(causes[0].Object) + " blocks the request. " + sentence(causes[0].Text)
}
