package lint

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// A proxy uses another cluster's IP address for a Service that its own cluster does not have (MC-5).
var clusterIPOverlap = &Rule{
	ID: "MA3020", Name: "cluster-ip-overlap", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service"},
	Run: func(p *Pass) {
		for i := 0; p.Mesh.Multicluster() && i < len(p.Mesh.Clusters); i++ {
			for _, view := range p.Mesh.ViewsOf(p.Mesh.Clusters[i]) {
				p.reportSharedAddresses(view, p.Mesh.Clusters[i].Name)
			}
		}
	},
}

func (p *Pass) reportSharedAddresses(view *mesh.View, cluster string) {
	byAddress := map[string]*mesh.Service{}
	for _, svc := range view.Services {
		if svc = cmp.Or(svc.In(cluster), svc); !svc.Kubernetes || svc.Headless() || svc.Resolution == mesh.Alias {
			continue
		}
		first := byAddress[svc.Address]
		if byAddress[svc.Address] = svc; first == nil || first.Cluster == svc.Cluster {
			continue
		}
		remote, other := svc, first
		if remote.Cluster == cluster {
			remote, other = other, remote
		}
		// Two HTTP ports share a wildcard listener, which tells them apart by the Host header.
		i := slices.IndexFunc(remote.Ports, func(port mesh.Port) bool {
			same := other.Port(port.Number)
			return same != nil && port.Protocol != mesh.UDP && (!port.Protocol.IsHTTP() || !same.Protocol.IsHTTP())
		})
		if i >= 0 {
			p.Report(result.Finding{
				Object: remote.Ref, Field: "spec.clusterIP",
				Message: fmt.Sprintf("%s and %s have the same address in cluster %s", remote.Host, other.Host, cluster),
				Cause: fmt.Sprintf("Cluster %s does not define %s, so its proxies use the ClusterIP that the Service has in cluster %s. "+
					"Another Service has the same address. Connections to %s:%d reach only one of the two Services.",
					cluster, refText(remote.Ref), remote.Cluster, svc.Address, remote.Ports[i].Number),
			})
		}
	}
}
