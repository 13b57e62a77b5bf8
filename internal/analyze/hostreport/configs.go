package hostreport

import (
	"cmp"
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

// resourcesOf lists the listeners, virtual hosts and clusters that any proxy has for a host, in that order.
func (r *Reporter) resourcesOf(configs map[string]*hostxds.Config) (list []result.HostResource) {
	running := map[string]int{} // by group
	for _, view := range r.mesh.Views {
		for p, predicted := range r.listedProxies(view) {
			proxies := running[predicted.Group]
			if !p.Pod.Idle {
				proxies++
			}
			running[predicted.Group] = proxies
		}
	}
	counts := map[result.HostResource]int{}
	for id, proxies := range running {
		for _, xdsType := range []string{"lds", "cds"} {
			for _, resource := range *configs[id].Resources.Of(xdsType) {
				counts[result.HostResource{EnvoyName: result.EnvoyName{Type: xdsType, Name: resource.Name}}] += proxies
			}
		}
		for _, v := range configs[id].VirtualHosts {
			counts[result.HostResource{EnvoyName: result.EnvoyName{Type: "rds", Name: v.RouteConfiguration}, VirtualHost: v.Name}] += proxies
		}
	}
	for resource, proxies := range counts {
		resource.Proxies = proxies
		list = append(list, resource)
	}
	slices.SortFunc(list, func(a, b result.HostResource) int {
		byType := slices.Index(result.Types, a.Type) - slices.Index(result.Types, b.Type)
		return cmp.Or(byType, cmp.Compare(a.Name, b.Name), cmp.Compare(a.VirtualHost, b.VirtualHost))
	})
	return list
}
