package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// omitAssumedServers gives the real proxies of a prediction the sizes and memory that the scope command reports.
// They keep the resources for assumed servers, so that their requests to those servers can be traced.
// The size of an assumed sidecar includes the servers, so that importing a namespace is growth.
func omitAssumedServers(computed *audit.Computation, selected audit.Selection) error {
	a, snap := computed.Audit, computed.Mesh().Snapshot
	placeholder.MarkComparisonServices(snap, a.Services)
	if !slices.ContainsFunc(a.Proxies, func(p result.Proxy) bool { return p.AssumedFor == "" }) {
		return nil
	}
	counted := placeholder.Counted(snap)
	if counted == snap {
		return nil
	}
	sizes, err := audit.Run(counted, audit.Options{Select: selected, WithZtunnels: true, Brief: true, Sizes: true})
	if err != nil {
		return err
	}
	for i := range a.Proxies {
		p := &a.Proxies[i]
		if measured := sizes.Find(p.Namespace, p.QualifiedName()); measured != nil {
			group, measuredGroup := a.GroupByID(p.Group), sizes.GroupByID(measured.Group)
			group.Bytes = measuredGroup.Bytes
			group.Counts = measuredGroup.Counts
			p.Memory = measured.Memory
		}
	}
	a.Mesh.Totals = sizes.Mesh.Totals
	a.Mesh.Services = sizes.Mesh.Services
	a.Mesh.EndpointRows = sizes.Mesh.EndpointRows
	return nil
}
