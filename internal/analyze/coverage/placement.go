package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkNodeLocalServices warns if requests to a Service start to depend on which nodes the scheduler selects.
func (c *Comparison) checkNodeLocalServices() {
	// A pod without a node needs the assumption whenever any other pod does.
	pods := slices.DeleteFunc(c.Head.Pods(), func(p *dataplane.Pod) bool { return p.Idle })
	if len(pods) == 0 {
		return
	}
	client := pods[max(0, slices.IndexFunc(pods, func(p *dataplane.Pod) bool { return p.Node == "" }))]
	for _, svc := range c.Head.Services() {
		before := c.Base.In(svc.Cluster).Service(svc.Namespace, svc.Name)
		if c.Head.AssumesLocalEndpoint(client, svc) && !c.Base.AssumesLocalEndpoint(client, before) {
			c.warn(svc.Ref(), "internalTrafficPolicy is Local, so requests fail on every node that has no pod of this Service. "+
				"Unless node selectors rule it out, each client is assumed to have such a pod. To check this, use --on with a snapshot.")
		}
	}
}

// checkZtunnelNodes gives no verdict if ambient pods can newly be scheduled to a node without a ztunnel.
func (c *Comparison) checkZtunnelNodes() {
	known, _ := c.Base.NodesWithoutZtunnel()
	nodes, daemonSet := c.Head.NodesWithoutZtunnel()
	if i := slices.IndexFunc(nodes, func(node string) bool { return !slices.Contains(known, node) }); i >= 0 {
		c.gaps.Add(effect.Bind(effect.Unknown("ztunnel-placement", daemonSet.Ref(),
			effect.Problem("ztunnel does not run on Node %s, so ambient pods there cannot start or connect.", nodes[i]).
				Next("Let the DaemonSet select that node, or keep ambient pods away from it."))))
	}
}
