package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var policyCopyDiffers = &Rule{
	ID: "MA2034", Name: "policy-copy-differs", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "Pod", "AuthorizationPolicy", "RequestAuthentication", snapshot.GatewayKind},
	Run: func(p *Pass) {
		const remedy = " To print the step that updates the waypoint's policies, run kubectl mesh-audit suggest --ambient -o yaml."
		for _, d := range policycopy.Differences(p.Mesh) {
			service := d.Service.Namespace + "/" + d.Service.Name
			f := result.Finding{Object: d.Original.Ref(), Field: "spec"}
			if d.Copy == nil {
				f.Severity = result.SeverityWarning
				f.Message = "policy has no copy at the waypoint of Service " + service
				f.Cause = "The pods see the waypoint's identity instead of the client's, " +
					"so this policy cannot distinguish the clients that use the waypoint." + remedy
			} else {
				f.Message = "policy and its copy at the waypoint of Service " + service + " disagree"
				f.Cause = "The waypoint checks its clients against the copy, " + refText(d.Copy.Ref()) + ". " +
					"Make the same edit in both policies." + remedy
			}
			p.Report(f)
		}
		p.reportUndoneRevocations()
	},
}

// reportUndoneRevocations is the part of MA2034 that only a comparison can run. In one mesh, a copy without an original
// can be the only policy.
func (p *Pass) reportUndoneRevocations() {
	if p.baseInput == nil {
		return
	}
	for _, d := range policycopy.UndoneRevocations(p.baseInput, p.Mesh) {
		p.Report(result.Finding{
			Object: d.Copy.Ref(), Field: "spec.rules",
			Message: "copy still admits the clients of the deleted " + refText(d.Original.Ref()),
			Cause: "The waypoint of Service " + d.Service.Namespace + "/" + d.Service.Name + " still enforces this copy. " +
				"To revoke the clients' access, delete the copy too. " +
				"To keep it as the only policy, label it " + policycopy.ReplacesOriginalLabel + "=true.",
		})
	}
}
