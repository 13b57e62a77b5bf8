package lint

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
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
					if f := ambientDifference(p.Mesh, view, svc, other); f.Message != "" {
						reported[pair] = true
						p.Report(f)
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

// ambientDifference returns the finding for two clusters' Services that differ in their scope, or in the waypoint of a global
// Service (AMC-3, AMC-13). Otherwise, the finding has no message.
func ambientDifference(m *mesh.Mesh, view *mesh.View, svc, other *mesh.Service) result.Finding {
	if !view.SharesGlobalServices() || svc == other || svc.Cluster != view.Cluster {
		return result.Finding{}
	}
	i := slices.IndexFunc(m.Views, func(v *mesh.View) bool { return v.Cluster == other.Cluster && v.SharesGlobalServices() })
	if i < 0 {
		return result.Finding{}
	}
	views, services := [2]*mesh.View{view, m.Views[i]}, [2]*mesh.Service{svc, other}
	var global [2]bool
	var waypoints [2]string
	for side, v := range views {
		global[side] = v.IsGlobal(services[side])
		if w := v.ServiceWaypoint(services[side]).Waypoint; w != nil {
			waypoints[side] = w.Namespace + "/" + w.Name
		}
	}
	if global[0] != global[1] {
		local := slices.Index(global[:], false)
		why := views[local].ScopeCause(services[local])
		effect := "Neither cluster can use the other's pods, and requests that a waypoint sends to them can fail."
		if view.AmbientNetwork(svc.Cluster) == view.AmbientNetwork(other.Cluster) { // AMC-6
			effect = fmt.Sprintf("The ztunnels of cluster %[2]s cannot use the pods in cluster %[1]s. In cluster %[1]s, only ztunnel still "+
				"uses the pods in cluster %[2]s, which is in the same network.", views[local].Cluster, views[1-local].Cluster)
		}
		return result.Finding{
			Object: why.Object, Field: why.Field,
			Message: fmt.Sprintf("Service is global in cluster %s, but not in cluster %s", views[1-local].Cluster, views[local].Cluster),
			Cause:   sentence(why.Text) + " " + effect,
		}
	}
	if !global[0] || waypoints[0] == waypoints[1] {
		return result.Finding{}
	}
	bound := slices.IndexFunc(waypoints[:], func(name string) bool { return name != "" })
	return result.Finding{
		Object: services[bound].Ref, Field: "metadata.labels[istio.io/use-waypoint]",
		Message: fmt.Sprintf("global Service has different waypoints in clusters %s and %s", view.Cluster, other.Cluster),
		Cause: fmt.Sprintf("It uses waypoint %s in cluster %s, and %s in cluster %s. Requests between the clusters can fail, "+
			"or skip a waypoint's policies.", waypoints[bound], views[bound].Cluster, cmp.Or(waypoints[1-bound], "none"), views[1-bound].Cluster),
	}
}
