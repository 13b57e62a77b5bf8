package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Each istiod reads Istio configuration only from its own cluster (MC-2).
var configInWrongCluster = &Rule{
	ID: "MA2040", Name: "config-in-wrong-cluster", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Deployment"},
	Run: func(p *Pass) {
		if len(p.Mesh.Views) == 0 {
			return
		}
		for _, c := range p.Mesh.Clusters {
			if c.IgnoresConfig() {
				p.reportUnreadConfig(c, p.Mesh.ServingView(c))
			}
		}
		if !p.Mesh.Multicluster() {
			return
		}
		for view, policy := range p.enforced() {
			p.reportRemoteWorkloads(view, policy)
		}
	},
}

func (p *Pass) reportUnreadConfig(c *mesh.Cluster, serving *mesh.View) {
	for _, table := range c.Snapshot.Tables() {
		for m := range table.All() {
			switch {
			case !snapshot.IsConfigKind(m.Kind) || m.Placeholder():
			case c.Primary: // only because the input lacks the real primary
				p.Report(result.Finding{
					Object: m.Ref(), Message: fmt.Sprintf("no istiod reads this %s", m.Kind),
					Cause: fmt.Sprintf("Cluster %s is installed with Istio's remote profile. "+
						"Its proxies use the Istio resources of the primary cluster, so apply the %s there.", c.Name, m.Kind),
				})
			case serving.Home.Snapshot.Has(m.Key()):
			case serving.Istiod == nil:
				p.NotJudged(m.Ref(), "this resource takes effect only if cluster %s runs its own istiod. Add the Istio installation "+
					"to the input so that mesh-audit can check this", c.Name)
			default:
				p.Report(result.Finding{
					Object: m.Ref(), Message: fmt.Sprintf("no istiod reads this %s", m.Kind),
					Cause: fmt.Sprintf("Cluster %s has no istiod. Its proxies use the Istio resources of cluster %s, so apply the %s there.",
						c.Name, serving.Home.Name, m.Kind),
				})
			}
		}
	}
}

// reportRemoteWorkloads reports a policy whose workloads all belong to another primary cluster that does not have the policy.
func (p *Pass) reportRemoteWorkloads(view *mesh.View, policy *authorizationPolicy) {
	var unprotected *mesh.Cluster
	for _, other := range p.Mesh.Views {
		if len(p.guarded(other, policy, result.Sidecar, result.Router)) == 0 {
			continue
		}
		if other.Home.Snapshot.Has(policy.Key()) {
			return
		}
		unprotected = other.Home
	}
	if unprotected != nil {
		p.Report(result.Finding{
			Object: policy.Ref(), Message: "AuthorizationPolicy selects only workloads of another primary cluster",
			Cause: fmt.Sprintf("The workloads use the istiod of cluster %s, which does not read policies from cluster %s. "+
				"Apply the policy in cluster %[1]s.",
				unprotected.Name, view.Home.Name),
		})
	}
}
