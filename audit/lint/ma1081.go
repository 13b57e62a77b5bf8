package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/explain"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// A warning, because the cluster can have policies that the input lacks, and a monitor can be left without a Prometheus.
var systemClientBlocked = &Rule{
	ID: "MA1081", Name: "webhook-or-scrape-blocked", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "PeerAuthentication", "Namespace", "Service", "Pod"},
	Run: func(p *Pass) {
		network := p.Ways.Network()
		reported := map[saying]bool{}
		for _, r := range network.SystemRequests() {
			// Many manifests have scrape annotations that nothing reads.
			if r.Target != "" && r.Object.Kind != "PodMonitor" && r.Object.Kind != "ServiceMonitor" && r.Source.Namespace == "" {
				continue
			}
			ends, err := p.Ways.Trace(r.Request)
			if err != nil {
				continue
			}
			e := follow.Worst(ends)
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
			if causes := explain.Causes(p.Ways, &e); len(causes) > 0 {
				f.Cause = sentence(causes[0].Text)
				if !causes[0].Object.IsZero() {
					f.Cause = refText(causes[0].Object) + " blocks the request. " + f.Cause
				}
			}
			// The webhooks of one configuration usually share their Service.
			if key := (saying{object: f.Object, message: f.Message, cause: f.Cause}); !reported[key] {
				reported[key] = true
				p.Report(f)
			}
		}
	},
}
