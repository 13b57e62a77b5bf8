package audit

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/hostcost"
	"github.com/mesh-audit/mesh-audit/internal/shared/hostxds"
)

// HostCost returns the configuration that the selected proxies receive for a host, by its full name.
// It returns nil if none of them receives any. It requires a Computation from Compute, without Options.Sizes.
// If the computation is Brief without Parts, HostCost predicts the mesh again.
func (c *Computation) HostCost(host string) *result.HostCost {
	a := c.auditWithParts()
	return hostcost.Of(a, c.mesh, host, hostxds.NewReader(a, host).Of)
}

// auditWithParts returns an audit that has the virtual hosts of sidecars.
func (c *Computation) auditWithParts() *result.Audit {
	o := c.options
	if !o.Brief || o.Parts {
		return c.Audit
	}
	r := newRun(c.mesh, Options{Select: o.Select, WithZtunnels: o.WithZtunnels, Brief: true, Parts: true, SharedRoutes: true}, nil)
	_, _ = r.all() // only the listing of objects can fail, and a brief run lists none
	return r.out
}

// AddHostCosts sets a report's Cost to the result of HostCost.
func (c *Computation) AddHostCosts(h *result.HostReport) { h.Cost = c.HostCost(h.Host) }
