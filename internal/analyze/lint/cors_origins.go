package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// reportImpossibleOrigins reports the CORS origins that no browser sends. The Gateway API's own validation rejects them.
func (p *Pass) reportImpossibleOrigins() {
	for _, vs := range p.written() {
		for i, route := range vs.Spec.GetHttp() {
			origins := route.GetCorsPolicy().GetAllowOrigins()
			for j, origin := range origins {
				written := literal(origin)
				sent := routespec.BrowserOrigin(written)
				mayAllow := func(m *networking.StringMatch) bool {
					return m.GetExact() == sent || literal(m) == "*" || m.GetRegex() != "" || m.GetPrefix() != "" && strings.HasPrefix(sent, m.GetPrefix())
				}
				if sent == written || slices.ContainsFunc(origins, mayAllow) {
					continue
				}
				cause := "An Origin header has a scheme and no path. Use an origin such as " + sent + "."
				if strings.Contains(written, "*") {
					cause = "The * is a literal character here, not a wildcard. Use a regex match."
				}
				object, field := vs.Route("http", i, fmt.Sprintf(".corsPolicy.allowOrigins[%d]", j))
				p.Report(result.Finding{
					Object: object, Field: field, Message: "CORS origin " + written + " never matches", Cause: cause,
					Symptom: "browsers block cross-origin requests",
				})
			}
		}
	}
}
