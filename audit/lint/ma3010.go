package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

var envoyFilterClusterMissing = &Rule{
	ID: "MA3010", Name: "envoyfilter-cluster-missing", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, filter := range view.EnvoyFilters {
				for i, clusters := range cause.ClustersIn(filter) {
					for _, cluster := range clusters {
						p.missingFor(view, filter, i, cluster)
					}
				}
			}
		}
	},
}

// missingFor looks for proxies that an EnvoyFilter is for and that lack a cluster.
func (p *Pass) missingFor(view *mesh.View, filter *snapshot.EnvoyFilter, patch int, cluster string) {
	var touched []*result.Group
	for i := range p.Audit.Scopes {
		s := &p.Audit.Scopes[i]
		if named(s.Resources.CDS, cluster) != nil {
			continue
		}
		for _, g := range p.groups[s.ID] {
			proxy := p.Proxy(g)
			here := proxy.View == view && (filter.Namespace == proxy.Namespace || filter.Namespace == view.RootNamespace)
			if here && scope.Attaches(scope.EnvoyFilterPolicy{EnvoyFilter: filter.Spec}, filter.Namespace, proxy) && p.patched(proxy, filter, patch) {
				touched = append(touched, g)
			}
		}
	}
	if len(touched) > 0 {
		p.Report(result.Finding{
			Object: filter.Ref(), Field: fmt.Sprintf("spec.configPatches[%d].patch.value", patch), Symptom: "failures in the filter " +
				"that uses the missing cluster",
			Message: fmt.Sprintf("EnvoyFilter refers to cluster %s, which the patched proxies do not receive", cluster),
		}, touched...)
	}
}

// patched reports a patch for the kind of the proxy.
func (p *Pass) patched(proxy *mesh.Proxy, filter *snapshot.EnvoyFilter, patch int) bool {
	switch filter.Spec.GetConfigPatches()[patch].GetMatch().GetContext().String() {
	case "GATEWAY":
		return proxy.Kind == mesh.RouterProxy
	case "SIDECAR_INBOUND", "SIDECAR_OUTBOUND":
		return proxy.Kind == mesh.SidecarProxy
	}
	return true
}
