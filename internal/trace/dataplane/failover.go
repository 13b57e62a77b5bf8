package dataplane

import (
	"cmp"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Failover describes where a proxy can send the requests for one Envoy cluster, at any priority.
type Failover struct {
	Zones    []string // region/zone of the healthy endpoints, sorted
	Clusters []string // their Kubernetes clusters, sorted
	// Automatic reports that outlier detection moves requests to standby endpoints when the preferred ones return errors.
	Automatic bool
	Detects   bool // the cluster has outlier detection
}

// Failover returns the failover of one outbound Envoy cluster of a pod's proxy. The result is read-only.
func (n *Network) Failover(pod *Pod, cluster string) Failover {
	c, assignment := n.Envoy(pod, calls.Outbound).ClusterMessages(cluster)
	key := failoverKey{c, cmp.Or(assignment, c.GetLoadAssignment())}
	if _, isKnown := n.failovers[key]; !isKnown && c != nil {
		n.failovers[key] = failoverOf(c, key.assignment)
	}
	return n.failovers[key]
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
