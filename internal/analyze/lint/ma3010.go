package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

var envoyFilterClusterMissing = &Rule{
	ID: "MA3010", Name: "envoyfilter-cluster-missing", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, m := range p.missingCallouts() {
			switch kind := m.Source.Kind; {
			case kind != "EnvoyFilter" && kind != "WasmPlugin" && kind != trafficextension.Kind:
			case p.mayExistElsewhere(m):
				p.NotJudged(m.Source, "cannot check cluster %s, because the input does not define %s", m.Cluster, m.Host)
			default:
				p.reportCallout(m, fmt.Sprintf("%s refers to cluster %s, which the patched proxies do not receive", kind, m.Cluster))
			}
			if m.IsPicker && !p.Ways.Network().MayBeSupplied(p.Proxy(m.groups[0]).View, m.Callout) {
				p.reportCallout(m, fmt.Sprintf("the pool's gateway does not receive cluster %s of the endpoint picker", m.Cluster))
			}
		}
		p.reportDroppedReferences()
	},
}

// reportDroppedReferences warns of the clusters that gateways have only until a route changes.
func (p *Pass) reportDroppedReferences() {
	for g, proxy := range p.gateways() {
		for _, c := range p.dependencies.DroppedCallouts(p.Ways.Network(), proxy) {
			field := c.Field
			if p.metaOf(c.Source).Annotations[dependency.ReferencedServices] != "" { // otherwise another EnvoyFilter lists the host
				field = "metadata.annotations[" + dependency.ReferencedServices + "]"
			}
			p.Report(result.Finding{
				Severity: result.SeverityWarning, Object: c.Source, Field: field, Symptom: c.Consequence(),
				Message: fmt.Sprintf("EnvoyFilter refers to cluster %s, which gateways lose at the next route change", c.Cluster),
				Cause:   dependency.DroppedReference(proxy) + " " + dependency.KeepReference,
			}, g)
		}
	}
}
