package dataplane

import (
	"cmp"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/mesh-audit/mesh-audit/audit/calls"
)

// Failover describes where a proxy can send the requests for one Envoy cluster, at any priority.
type Failover struct {
	Zones    []string // region/zone of the healthy endpoints, sorted
	Clusters []string // their Kubernetes clusters, sorted
	// Automatic reports that outlier detection moves requests to standby endpoints when the preferred ones return errors.
	Automatic bool
	Detects   bool // the cluster has outlier detection
}

// Failovers returns the failover of each outbound Envoy cluster of a pod's proxy, by name. The result is read-only.
func (n *Network) Failovers(pod *Pod) map[string]Failover {
	identity := n.Envoy(pod, calls.Outbound).ClusterIdentity()
	if known := n.failovers.byProxy[identity]; known != nil && identity != 0 {
		return known
	}
	_, load := n.configs.source(pod.proxy, false)
	resources, assignments := load(), map[string]*endpointv3.ClusterLoadAssignment{}
	for _, assignment := range messages[*endpointv3.ClusterLoadAssignment](resources.EDS) {
		assignments[assignment.GetClusterName()] = assignment
	}
	all := map[string]Failover{}
	for _, c := range messages[*clusterv3.Cluster](resources.CDS) {
		key := failoverKey{c, cmp.Or(assignments[c.GetName()], c.GetLoadAssignment())}
		if _, known := n.failovers.byCluster[key]; !known {
			n.failovers.byCluster[key] = failoverOf(c, key.assignment)
		}
		all[c.GetName()] = n.failovers.byCluster[key]
	}
	n.failovers.byProxy[identity] = all
	return all
}

type failoverCache struct {
	byProxy   map[uint64]map[string]Failover // by calls.Proxy.ClusterIdentity
	byCluster map[failoverKey]Failover
}

type failoverKey struct {
	cluster    *clusterv3.Cluster
	assignment *endpointv3.ClusterLoadAssignment
}

func failoverOf(c *clusterv3.Cluster, assignment *endpointv3.ClusterLoadAssignment) Failover {
	f := Failover{Detects: c.GetOutlierDetection() != nil}
	for _, group := range assignment.GetEndpoints() {
		for _, e := range group.GetLbEndpoints() {
			if status := e.GetHealthStatus(); status != corev3.HealthStatus_HEALTHY && status != corev3.HealthStatus_UNKNOWN {
				continue
			}
			if locality := group.GetLocality(); locality.GetRegion()+locality.GetZone() != "" {
				f.Zones = append(f.Zones, Zone(locality.GetRegion()+"/"+locality.GetZone()))
			}
			workload := e.GetMetadata().GetFilterMetadata()["istio"].GetFields()["workload"].GetStringValue()
			if cluster := workload[strings.LastIndexByte(workload, ';')+1:]; cluster != "" {
				f.Clusters = append(f.Clusters, cluster)
			}
			f.Automatic = f.Automatic || f.Detects && group.GetPriority() > 0
		}
	}
	f.Zones, f.Clusters = slices.Compact(slices.Sorted(slices.Values(f.Zones))), slices.Compact(slices.Sorted(slices.Values(f.Clusters)))
	return f
}

// Zone returns the region and zone of a locality.
func Zone(locality string) string {
	parts := strings.SplitN(locality, "/", 3)
	return strings.TrimSuffix(strings.Join(parts[:min(len(parts), 2)], "/"), "/")
}

// TraceStandby continues a path at the standby endpoints of its first proxy that has any.
// These are the paths that the request takes once the preferred endpoints have failed.
func (n *Network) TraceStandby(p *Path) (paths []Path) {
	i := slices.IndexFunc(p.Steps, func(s *Step) bool {
		return s.Envoy != nil && s.Envoy.Upstream != nil && len(s.Envoy.Upstream.Standby()) > 0
	})
	if i < 0 {
		return nil
	}
	step := p.Steps[i]
	home := n.at(step.Flow)
	for _, group := range home.groupReplicas(step.Envoy.Upstream.Standby()) {
		for _, rest := range home.trace(home.upstream(step.Flow, step, group.endpoint)) {
			steps := slices.Concat(p.Steps[:i+1], rest.Steps)
			paths = append(paths, Path{Share: group.share * rest.Share, Steps: steps, Outcome: home.clientOutcome(steps)})
		}
	}
	return paths
}
