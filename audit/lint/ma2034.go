package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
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
				f.Cause = "The pods see only the waypoint's identity, so this policy does not decide for the clients that use the waypoint." + remedy
			} else {
				f.Message = "policy and its copy at the waypoint of Service " + service + " disagree"
				f.Cause = "The copy, " + refText(d.Copy.Ref()) + ", decides for the clients that use the waypoint. " +
					"Make the same edit in both." + remedy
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
			Cause: "This copy decides for the clients that use the waypoint of Service " + d.Service.Namespace + "/" + d.Service.Name +
				". To revoke their access, delete it too. To keep it as the only policy, label it " + policycopy.ReplacesOriginalLabel + "=true.",
		})
	}
}
