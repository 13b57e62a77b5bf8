package hostreport

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// configsOf returns what each group receives for a host, by its ID. It omits the missing clusters that fail no known client's requests.
func (r *Reporter) configsOf(host string) map[string]*hostxds.Config {
	reader := hostxds.NewReader(r.audit, host)
	reader.IsUnused = r.isUnused
	configs := make(map[string]*hostxds.Config, len(r.audit.Groups))
	for i := range r.audit.Groups {
		group := &r.audit.Groups[i]
		config := reader.Of(group)
		if group.Namespace == unseen.OtherNamespace { // it might have no client, and a route that works elsewhere does not suggest one
			config.MissingClusters = slices.DeleteFunc(config.MissingClusters, r.isSentToAnySidecar)
		}
		configs[group.ID] = config
	}
	return configs
}

// isUnused reports a virtual host that sidecars get on port 80 although its service lacks that port, or its host is a gateway's.
func (r *Reporter) isUnused(routeConfiguration string, virtualHost *result.Part) bool {
	if routeConfiguration != "80" {
		return false
	}
	hasService, hasPort := routespec.ServesPort(r.mesh.Views, virtualHost, routeConfiguration)
	return !hasPort && (hasService || r.gatewayRoutes[virtualHost.By])
}

func (r *Reporter) isSentToAnySidecar(cluster string) bool {
	a := r.wholeMesh()
	return slices.ContainsFunc(a.Groups, func(g result.Group) bool {
		return g.Kind == result.Sidecar && xdslist.Find(a.ScopeByID(g.Scope).Resources.CDS, cluster) != nil
	})
}

// predictWholeMesh completes the prediction behind the report of one proxy, which has no other proxies.
func (r *Reporter) predictWholeMesh() *result.Audit {
	if len(r.audit.Proxies) > 1 {
		return r.audit
	}
	whole, _ := audit.Run(r.mesh.Snapshot, Options()) // only the listing of objects can fail, and these options list none
	return whole
}
