package sent

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
)

// NotRouted is like TurnedAway, but omits decisions about clusters, endpoints and inbound listeners.
func NotRouted(p *mesh.Proxy, about func(subject string) bool) []scope.Exclusion {
	rec := scope.NewExplainRecorder(about)
	xds.NewForExclusions(p.View, rec).RecordRouting(p)
	return rec.Exclusions()
}
