package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// istiod keeps the ports of the first cluster's Service, and matches the endpoints of the others by port name (MC-4, MC-6).
var servicePortsDiffer = &Rule{
	ID: "MA1060", Name: "service-ports-differ", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service"},
	Run: func(p *Pass) {
		if !p.Mesh.Multicluster() {
			return
		}
		reported := map[string]bool{} // each primary sees the same difference from its own side
		for _, view := range p.Mesh.Views {
			isClusterLocal := view.ClusterLocalHosts()
			for _, svc := range view.Services {
				for _, c := range view.Clusters {
					other, pair := svc.In(c.Name), svc.Host+" "+min(c.Name, svc.Cluster)+" "+max(c.Name, svc.Cluster)
					if other == nil || reported[pair] || isClusterLocal(svc.Host) && c.Primary ||
						isSystemService(view, svc) || p.isPlaceholder(svc.Ref) {
						continue
					}
					if cause := portDifference(svc, other); cause != "" {
						reported[pair] = true
						p.Report(result.Finding{
							Object: other.Ref, Field: "spec.ports", Cause: cause,
							Message: fmt.Sprintf("Service ports differ between clusters %s and %s", svc.Cluster, c.Name),
						})
					}
				}
			}
		}
	},
}

// isSystemService reports whether a Service belongs to Kubernetes or Istio. Those differ between clusters by design.
func isSystemService(view *mesh.View, svc *mesh.Service) bool {
	return svc.Namespace == "kube-system" || svc.Namespace == view.Namespace || svc.ObjectName == "kubernetes"
}

// portDifference describes the first difference between the Service that istiod uses and another cluster's, or returns "".
func portDifference(used, other *mesh.Service) string {
	for _, port := range used.Ports {
		i := slices.IndexFunc(other.Ports, func(o mesh.Port) bool { return o.Name == port.Name })
		switch {
		case i < 0:
			return fmt.Sprintf("The Service in cluster %s has no port named %q. istiod matches endpoints by port name, "+
				"so requests from cluster %s to port %d never reach the pods in cluster %[1]s.", other.Cluster, port.Name, used.Cluster, port.Number)
		case other.Ports[i].Number != port.Number || other.Ports[i].Protocol != port.Protocol:
			return fmt.Sprintf("The Service port named %q is %d (%s) in cluster %s, but %d (%s) in cluster %s. "+
				"Each istiod uses the port definition from only one cluster.",
				port.Name, port.Number, port.Protocol, used.Cluster, other.Ports[i].Number, other.Ports[i].Protocol, other.Cluster)
		}
	}
	for _, port := range other.Ports {
		if used.Port(port.Number) == nil {
			return fmt.Sprintf("The Service in cluster %s has no port %d. If istiod uses that cluster's Service, "+
				"proxies receive no configuration for the port.",
				used.Cluster, port.Number)
		}
	}
	return ""
}
