package cause

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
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
		own := svc.In(c.Name)
		if own == nil && len(p.View.Config.GetDiscoverySelectors()) > 0 &&
			c.Snapshot.Has(snapshot.Key{Kind: "Service", Namespace: svc.Namespace, Name: svc.ObjectName}) {
			cause := f.MeshSetting(p.View, "discoverySelectors", fmt.Sprintf(
				"istiod ignores the endpoints in cluster %s, because discoverySelectors do not match namespace %s in that cluster",
				c.Name, svc.Namespace))
			cause.Word = NoEndpoint
			out = append(out, cause)
		}
		if own != nil && !slices.ContainsFunc(own.Ports, func(o mesh.Port) bool { return o.Name == name }) {
			out = append(out, result.Cause{Object: own.Ref, Field: "spec.ports", Word: NoEndpoint, Text: fmt.Sprintf(
				"istiod ignores the endpoints in cluster %[1]s, because the Service's port names differ between clusters. Port %[2]q exists in "+
					"cluster %[3]s but not in cluster %[1]s",
				c.Name, name, svc.Cluster)})
		}
	}
	if len(rows) == 0 {
		return append(out, f.podsWithoutService(p.View, svc)...)
	}
	if causes := f.notShared(p, svc, rows); len(causes) > 0 {
		return append(out, causes...)
	}
	onService := func(format string) []result.Cause {
		return append(out, result.Cause{Object: svc.Ref, Word: NoEndpoint, Text: fmt.Sprintf(format, rows[0].Cluster)})
	}
	switch {
	case p.View.SharesGlobalServices() && svc.NodeLocal:
		return onService("the pods are in cluster %s, but internalTrafficPolicy is Local, which allows only pods on the client's node")
	case p.View.SharesGlobalServices() && p.IsPlain() && mesh.IsAmbient(p.Pod) && svc.Headless():
		return onService("the pods are in cluster %s. The name of a headless Service resolves only to pods in the client's network")
	case p.View.SharesGlobalServices() && (p.HasDoubleHBONE() || p.IsPlain() && mesh.IsAmbient(p.Pod)):
		return out // these clients reach other clusters without sidecars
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
	case svc.Headless() && p.Kind == mesh.SidecarProxy:
		return onService("the pods are in cluster %s. The name of a headless Service resolves to pods in another cluster only if " +
			"ENABLE_MULTICLUSTER_HEADLESS is true. The client must also use DNS proxying and be in the same network as the pods")
	}
	return out
}

// clusterLocalEntry explains why an imported ServiceEntry has no DNS cluster, if it is cluster-local (EDS-4, CDS-5).
// Before Istio 1.26, the endpoint for the host itself belongs to no cluster.
func (f *Finder) clusterLocalEntry(p *mesh.Proxy, svc *mesh.Service, port int) []result.Cause {
	if svc.Entry == nil || !strings.HasPrefix(svc.Entry.Spec.GetResolution().String(), "DNS") || f.Known(p, svc.Host) == nil {
		return nil
	}
	rows := p.View.EndpointsByPort(svc, port)
	isLocal := func(e *mesh.Endpoint) bool { return e.Cluster == p.Cluster }
	if len(rows) == 0 || slices.ContainsFunc(rows, isLocal) || !p.View.ClusterLocalHosts()(svc.Host) {
		return nil
	}
	c := f.MeshSetting(p.View, "serviceSettings", "clusterLocal applies to "+svc.Host+", so istiod drops the ServiceEntry's endpoints, "+
		"which do not belong to the proxy's cluster. Limit the setting to *.svc."+p.View.Domain)
	c.Word = ClusterLocal
	return []result.Cause{c}
}

// hiddenAcrossNetworks explains why a proxy gets none of a service's endpoints because of its network view or, for an east-west
// gateway, because of mutual TLS (NET-10, EDS-10). It returns "" if neither applies.
func hiddenAcrossNetworks(p *mesh.Proxy, cluster string, ready []*mesh.Endpoint) string {
	view := p.Metadata.NetworkView
	visible := func(e *mesh.Endpoint) bool {
		return len(view) == 0 || e.Network == "" || slices.Contains(view, e.Network)
	}
	_, workload := mesh.WorkloadOf(p.Pod)
	name := result.InCluster(p.Namespace+"/"+workload, p.ClusterName())
	switch {
	case len(ready) == 0:
		return ""
	case !slices.ContainsFunc(ready, visible):
		return fmt.Sprintf("the endpoints are in network %s, but ISTIO_META_REQUESTED_NETWORK_VIEW limits %s to %s",
			ready[0].Network, name, strings.Join(view, ", "))
	case strings.HasPrefix(cluster, "outbound_.") && envoy.ParseClusterName(cluster).Subset == "":
		return "the east-west gateway " + name + " forwards only to endpoints that use Istio mutual TLS. " +
			"Check that the pods have a sidecar, and that no PeerAuthentication or DestinationRule disables mutual TLS"
	}
	return ""
}

// inConfigCluster names the cluster whose Istio resources apply to a proxy. It is empty if the mesh has only one cluster.
func inConfigCluster(p *mesh.Proxy) string {
	if !p.View.Multicluster() {
		return ""
	}
	return " in cluster " + p.View.Home.Name
}
