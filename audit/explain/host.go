package explain

import (
	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
)

// Host predicts the mesh, and lists the proxies that do and do not receive a host, with the reasons.
// The host can be short (NAME.NAMESPACE). Host returns nil if the input does not mention it.
func Host(m *mesh.Mesh, host string) *result.HostReport {
	computed, err := audit.Compute(m.Snapshot, hostreport.Options())
	if err != nil { // only the listing of objects can fail, and these options list none
		return nil
	}
	reporter := hostreport.New(computed)
	name, found := reporter.Find(host)
	if !found {
		return nil
	}
	return reporter.Report(name)
}
