package cause

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// ClusterLocal is the word for a service whose endpoints in other clusters are hidden by the mesh configuration.
const ClusterLocal = "cluster-local"

// excludedClusters explains why a proxy gets none of the endpoints that a Service has in other clusters (MC-6, MC-11, NET-7).
func (f *Finder) excludedClusters(p *mesh.Proxy, svc *mesh.Service, port int) (out []result.Cause) {
	if !p.View.Multicluster() || !svc.Kubernetes || svc.Port(port) == nil {
		return nil
	}
	rows, name := p.View.EndpointsByPort(svc, port), svc.Port(port).Name
	if slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.Cluster == p.Cluster }) {
		return nil
	}
	for _, c := range p.View.Clusters {
		if own := svc.In(c.Name); own != nil && !slices.ContainsFunc(own.Ports, func(o mesh.Port) bool { return o.Name == name }) {
			out = append(out, result.Cause{Object: own.Ref, Field: "spec.ports", Word: NoEndpoint, Text: fmt.Sprintf(
				"istiod ignores the endpoints in cluster %s, because the Service in that cluster has no port named %q, "+
					"unlike the Service in cluster %s",
				c.Name, name, svc.Cluster)})
		}
	}
	if len(rows) == 0 {
		return out
	}
	onService := func(format string) []result.Cause {
		return append(out, result.Cause{Object: svc.Ref, Word: NoEndpoint, Text: fmt.Sprintf(format, rows[0].Cluster)})
	}
	switch {
	case p.IsPlain():
		return onService("the pods are in cluster %s, and a client without a sidecar reaches only the pods of its own cluster")
	case p.View.ClusterLocalHosts()(svc.Host):
		c := f.MeshSetting(p.View, "serviceSettings", fmt.Sprintf(
			"%s is cluster-local, so proxies in cluster %s do not receive its endpoints from cluster %s",
			svc.Host, p.Cluster, rows[0].Cluster))
		c.Word = ClusterLocal
		return append(out, c)
	case !slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.MTLS || e.Network == "" || e.Network == p.Network }):
		return onService("the pods in cluster %s have no sidecar, and an east-west gateway forwards only Istio mutual TLS")
	}
	return out
}
