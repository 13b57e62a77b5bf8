package lint

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// minDominatedBytes is the size of the smallest configuration that MA4007 reports by default.
const minDominatedBytes = 500_000

var dominantResource = &Rule{
	ID: "MA4007", Name: "dominant-resource", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Service", "Sidecar"},
	Run: func(p *Pass) {
		largest := map[string]*result.Group{}
		for i := range p.Audit.Groups {
			if g := &p.Audit.Groups[i]; largest[g.Kind] == nil || g.Bytes.Total > largest[g.Kind].Bytes.Total {
				largest[g.Kind] = g
			}
		}
		reported := map[result.Ref]bool{}
		for _, kind := range []string{result.Sidecar, result.Router, result.Waypoint} {
			g := largest[kind]
			if g == nil || g.Bytes.Total < minDominatedBytes && !p.smallCosts || p.mostlyOrdinaryServices(g) {
				continue
			}
			proxy := p.Proxy(g)
			costs := audit.Costs(p.computed.Mesh(), audit.Selection{Cluster: proxy.Home.Name, Namespace: proxy.Namespace, Pod: proxy.Name})
			for _, top := range costs.Largest {
				// Many similar services are the subject of MA4002 and MA4003.
				manyServices := top.Merged > 0 && strings.HasPrefix(top.Object.Kind, "Service")
				if 2*top.Total <= g.Bytes.Total || top.Namespaces > 0 || manyServices || reported[top.Object] {
					break
				}
				subject := "this resource causes"
				if reported[top.Object] = true; top.Merged > 0 {
					subject = "this resource and similar ones in its namespace cause"
				}
				p.Report(result.Finding{
					Object: top.Object, Field: "spec", Message: subject + " most of a proxy's configuration",
					Cause: fmt.Sprintf("The share is %d%% of the %s that %s/%s receives (%s). For the cost in all proxies, run: kubectl mesh-audit scope",
						100*top.Total/g.Bytes.Total, textui.Bytes(g.Bytes.Total), proxy.Namespace, workloadOrPod(g, proxy.Name), top.Why),
				})
			}
		}
	},
}

func workloadOrPod(g *result.Group, pod string) string {
	if _, name, found := strings.Cut(g.Workload, "/"); found {
		return name
	}
	return pod
}

// mostlyOrdinaryServices rules out a dominant resource without building the proxy's configuration again: half of the bytes are
// the default clusters, endpoints and listeners of Services other than the largest one.
func (p *Pass) mostlyOrdinaryServices(g *result.Group) bool {
	lists, view := &p.Audit.ScopeByID(g.Scope).Resources, p.Proxy(g).View
	var sum, most int64
	sizes := map[string]int64{}
	// Above these sizes, a DestinationRule or an EnvoyFilter may be the cause.
	for xdsType, usual := range map[string]int64{"cds": 1500, "lds": 3000, "eds": g.Bytes.EDS} {
		for _, r := range *lists.Of(xdsType) {
			found := view.ServicesByHost(r.Service)
			if len(found) > 0 && found[0].Kubernetes && (xdsType == "lds" || strings.Contains(r.Name, "||")) {
				sizes[r.Service] += min(r.Bytes, usual)
				sum, most = sum+min(r.Bytes, usual), max(most, sizes[r.Service])
			}
		}
	}
	return 2*(sum-most) >= g.Bytes.Total
}
