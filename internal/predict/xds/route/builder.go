// Package route builds route configurations (RDS) for sidecars and gateways from services and
// VirtualServices.
package route

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// Builder makes the route configurations of a run's proxies.
type Builder struct {
	*run.Run
	patcher   *patch.Patcher
	routes    *routeMemo
	routeFans map[*result.Resource][]*run.Fan // of those without parts
}

// New makes a Builder for a run.
func New(r *run.Run, patcher *patch.Patcher) *Builder {
	return &Builder{Run: r, patcher: patcher, routes: newRouteMemo()}
}
