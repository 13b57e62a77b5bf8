package lint

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// A warning, for the same reasons as MA1034.
var hboneBlocked = &Rule{
	ID: "MA1053", Name: "networkpolicy-blocks-hbone", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"NetworkPolicy", "Namespace", "Service", "Pod"},
	Run: func(p *Pass) {
		if len(p.Mesh.Snapshot.NetworkPolicies) == 0 {
			return
		}
		reported := map[result.Ref]bool{}
		for _, b := range p.ambient().backends {
			block := p.blockedTunnel(&b)
			if block == nil {
				continue
			}
			// Prefer the policy that opens the application's port to one that denies everything.
			c := cause.Blocked(block)[0]
			if !block.Egress && block.To == workloadName(b.pod) {
				c.Object = cmp.Or(p.Ways.Network().In(b.pod.Cluster).NetworkPolicies().Opening(b.pod.Pod, b.targetPort), c.Object)
			}
			if !reported[c.Object] {
				reported[c.Object] = true
				p.Report(result.Finding{
					Object: c.Object, Field: c.Field, Symptom: "blocked connections", Fix: p.Causes.Edits(&c, cause.Site{}),
					Message: "NetworkPolicy blocks ambient traffic on port 15008", Cause: sentence(c.Text),
				})
			}
		}
	},
}

// blockedTunnel returns a blocked HBONE connection that is needed by a client whom the policies mean to allow, or nil.
func (p *Pass) blockedTunnel(b *hboneBackend) (block *dataplane.Block) {
	network := p.Ways.Network()
	isBlocked := func(client *dataplane.Pod) bool {
		block = network.BlockedConnection(client, b.pod, mesh.HBONEPort)
		if block != nil && !network.AllowsConnection(client, b.pod, b.targetPort) {
			block = nil // the client is denied on purpose
		} else if b.waypoint != nil && client.Ambient {
			waypoint := network.PodOf(p.Proxy(b.waypoint))
			block = cmp.Or(network.BlockedConnection(waypoint, b.pod, mesh.HBONEPort), network.BlockedConnection(client, waypoint, mesh.HBONEPort))
		}
		return block != nil
	}
	if p.findClient(b, isBlocked) != nil || !b.pod.Ambient {
		return block
	}
	for _, client := range p.scopes() { // MA1034 checks the routes of gateways
		if client.Kind == mesh.SidecarProxy && isBlocked(network.PodOf(client)) {
			return block
		}
	}
	if b.waypoint == nil && !p.whole() { // the workload stands for similar clients that the input lacks
		isBlocked(b.pod)
	}
	return block
}
