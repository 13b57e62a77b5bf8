package lint

import (
	"fmt"
	"net/url"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// While istiod cannot fetch the keys of tokens it sends one that fits none (Istio
// pilot/pkg/model/jwks_resolver.go).
var tokenKeysMissing = &Rule{
	ID: "MA1032", Name: "token-keys-missing", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"RequestAuthentication", "Service", "Pod"},
	Run: func(p *Pass) {
		for _, m := range p.missingCallouts() {
			switch {
			case m.Source.Kind != "RequestAuthentication":
			case p.mayExistElsewhere(m):
				p.NotJudged(m.Source, "JWKS host %s is not defined in the input", m.Host)
			default:
				p.reportCallout(m, "proxies cannot fetch the JWKS from "+m.Host)
			}
		}
		p.reportBlockedKeyFetches()
		for _, view := range p.Mesh.Views {
			if view.Policies == nil {
				continue
			}
			for _, policy := range view.Policies.RequestAuthentications {
				for i, rule := range policy.Spec.GetJwtRules() {
					_, isRemote := filter.JWKSCluster(view, rule.GetJwksUri())
					if rule.GetJwks() == "" && !isRemote {
						p.withoutKeys(view, policy, fmt.Sprintf("spec.jwtRules[%d]", i), rule.GetJwksUri())
					}
				}
			}
		}
	},
}

func (p *Pass) reportBlockedKeyFetches() {
	for _, r := range p.Ways.Network().KeyFetches() {
		ends, err := p.Ways.Trace(r.Request)
		if err != nil {
			continue
		}
		e := follow.Worst(ends)
		if !e.Path.BlocksKeyFetch() {
			continue
		}
		advice := ""
		if e.Path.Last().Flow.At.InMesh() && e.Path.Last().Block == nil {
			advice = " istiod has no mesh identity. Allow its request without mTLS on that port, or set PILOT_JWT_ENABLE_REMOTE_JWKS."
		}
		p.Report(result.Finding{
			Object: r.Object, Field: r.Field, Symptom: "401",
			Message: fmt.Sprintf("istiod cannot fetch the JWKS from %s:%d", r.Host, r.Port),
			Cause:   strings.TrimSpace(p.describeBlocker(&e) + " Without cached keys, every JWT from this issuer is rejected." + advice),
		})
	}
}

// withoutKeys tells of a server of keys that is said to be a Service, and is none.
func (p *Pass) withoutKeys(view *mesh.View, policy *snapshot.Config[*security.RequestAuthentication], field, uri string) {
	host, meant, known := view.KeylessHost(uri)
	if host == "" {
		return
	}
	var touched []*result.Group
	for g, proxy := range p.ofKind(result.Sidecar, result.Router, result.Waypoint) {
		if proxy.View == view && cause.Selects(policy, proxy) {
			touched = append(touched, g)
		}
	}
	switch {
	case len(touched) == 0:
		return
	case !known:
		p.NotJudged(policy.Ref(), "JWKS host %s is not defined in the input", host)
		return
	}
	f := result.Finding{
		Object: policy.Ref(), Field: field + ".jwksUri", Symptom: "401",
		Message: fmt.Sprintf("istiod cannot fetch the JWKS from %s", host),
		Cause:   "No Service defines this host, so every JWT from this issuer is rejected.",
	}
	if meant != "" {
		f.Cause += didYouMean(meant)
		right, _ := url.Parse(uri)
		if port := right.Port(); port != "" {
			meant += ":" + port
		}
		right.Host = meant
		f.Fix = []result.Fix{{Object: f.Object, Field: field, YAML: yamltext.Sprintf("jwksUri: %s", right.String())}}
	}
	p.Report(f, touched...).missing = missingHost(host)
}
