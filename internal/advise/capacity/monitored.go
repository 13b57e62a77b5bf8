package capacity

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// monitoredPodsOf returns the pods in q.Monitored that belong to a control plane of the local cluster.
// If the input has some of the running pods, it omits the others, which are of another cluster or have been deleted.
func (q *Question) monitoredPodsOf(c *result.ControlPlane) (running, replaced []Scrape) {
	if c.Ref.Cluster != "" {
		return nil, nil
	}
	var inInput, others []Scrape
	for _, s := range q.Monitored {
		address, _, _ := net.SplitHostPort(s.Pod) // empty for a pod name
		i := slices.IndexFunc(q.Snapshot.Pods, func(p snapshot.Pod) bool {
			return !p.Assumed && p.Namespace == c.Namespace && (p.Name == s.Pod || slices.Contains(p.IPs, address))
		})
		if s.Replaced && address != "" { // another pod can have its address now
			i = -1
		}
		if i >= 0 {
			s.Pod = q.Snapshot.Pods[i].Name
		}
		owned := cmp.Or(s.Namespace, c.Namespace) == c.Namespace && q.deploymentOfPod(s.Pod) == deploymentName(c)
		hasOnlyCandidate := i < 0 && address != "" && len(q.Audit.Mesh.ControlPlanes) == 1
		switch {
		case !owned && !hasOnlyCandidate:
		case s.Replaced:
			replaced = append(replaced, s)
		case i >= 0:
			inInput = append(inInput, s)
		default:
			others = append(others, s)
		}
	}
	if len(inInput) > 0 {
		return inInput, replaced
	}
	return others, replaced
}

// deploymentOfPod finds the longest name that precedes a pod's template hash and suffix, because istiod is a prefix of istiod-canary.
func (q *Question) deploymentOfPod(pod string) (longest string) {
	for i := range q.Audit.Mesh.ControlPlanes {
		name := deploymentName(&q.Audit.Mesh.ControlPlanes[i])
		suffix, found := strings.CutPrefix(pod, name+"-")
		if found && strings.Count(suffix, "-") <= 1 && len(name) > len(longest) {
			longest = name
		}
	}
	return longest
}

// deploymentName assumes the Helm chart's name if the input has no Deployment.
func deploymentName(c *result.ControlPlane) string {
	if c.Ref.Kind == "Deployment" {
		return c.Ref.Name
	}
	return strings.TrimSuffix("istiod-"+c.Revision, "-default")
}
