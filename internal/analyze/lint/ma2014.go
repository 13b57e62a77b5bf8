package lint

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var gatewayAPIWithoutEffect = &Rule{
	ID: "MA2014", Name: "gateway-api-without-effect", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: gatewayAPI,
	Run: func(p *Pass) {
		for _, idle := range p.Mesh.Idle {
			if len(p.failing(&idle)) > 0 || p.isDeadEnd(&idle) {
				continue // MA1014 or MA1003 says of whom the calls fail
			}
			if !p.known(idle.Missing) {
				p.NotJudged(idle.Object, "%s (the missing resource may be defined outside the input)", idle.Text)
				continue
			}
			doubt := inventory.VariableHost(p.Mesh.Snapshot, objectKey(idle.Object), objectKey(idle.By))
			if doubt != "" && strings.HasPrefix(idle.Field, "spec.hostnames") {
				p.NotJudged(idle.Object, "%s", doubt)
				continue
			}
			f := result.Finding{
				Object: idle.Object, Field: idle.Field,
				Message: "istiod ignores " + strings.TrimPrefix(idle.Field+" of ", " of ") + refText(idle.Object),
				Cause:   sentence(idle.Text),
			}
			if idle.Rule == attachmentRule && selectsListener.MatchString(idle.Field) {
				f.Message = "istiod does not attach " + refText(idle.Object) + " to a parent, because of " + idle.Field
			}
			if serves := append([]string{snapshot.GatewayKind}, routing...); slices.Contains(serves, idle.Object.Kind) && len(p.partsOf(idle.Object)) == 0 {
				f.Severity = result.SeverityError // its hosts are served by nobody, or by others
			}
			if !idle.By.IsZero() && strings.HasSuffix(idle.Field, "]") { // else the route names what there is not
				f.Object, f.Field = idle.By, ""
				f.Message = fmt.Sprintf("%s is rejected because of field %s", refText(idle.Object), idle.Field)
			}
			if idle.Accepted {
				f.Cause += " The resource's status still shows Accepted."
			}
			if view := p.Mesh.Views[0]; len(view.Proxies) > 0 {
				f.Fix = p.Causes.Edits(&result.Cause{Object: f.Object}, cause.Site{Proxy: view.Proxies[0]})
			}
			p.Report(f).missing = missingObject(idle.Missing)
		}
	},
}

// attachmentRule is the behavior in conformance/rules.md that decides whether a route attaches to a Gateway.
const attachmentRule = "GWA-33"

// selectsListener matches the fields of a route that must fit a listener. Otherwise, istiod rejects the whole reference to the parent.
var selectsListener = regexp.MustCompile(`^spec\.(hostnames|parentRefs\[\d+\]\.(sectionName|port))$`)
