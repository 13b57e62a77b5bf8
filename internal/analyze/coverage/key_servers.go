package coverage

import (
	"net/url"
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// checkUnknownKeyServers reports a jwksUri that moves to a Service that is not in the input. The prediction assumes that
// such a Service has the keys, so no request shows a wrong name.
func (c *Comparison) checkUnknownKeyServers() {
	for i := range c.edits {
		ref := c.edits[i].Ref()
		if ref.Kind != "RequestAuthentication" {
			continue
		}
		before := snapshot.Find(c.Base.Mesh.Snapshot.In(ref.Cluster).RequestAuthentications, keyOf(ref))
		after := snapshot.Find(c.Head.Mesh.Snapshot.In(ref.Cluster).RequestAuthentications, keyOf(ref))
		if before == nil || after == nil {
			continue
		}
		for _, rule := range after.Spec.GetJwtRules() {
			host := unknownKeyServer(c.Head.Mesh, rule)
			usedKnownServer := func(old *security.JWTRule) bool {
				return old.GetIssuer() == rule.GetIssuer() && usesServiceInInput(c.Base.Mesh, old)
			}
			if host != "" && slices.ContainsFunc(before.Spec.GetJwtRules(), usedKnownServer) {
				c.gaps.Block("jwks-host-unknown", ref,
					effect.Problem("the new jwksUri names %s, which is not in the input.", host).
						Explain("If that Service does not exist, every JWT from this issuer is rejected.").
						Next("Add its manifest "+effect.ToInput+", or use --on with a cluster snapshot."))
			}
		}
	}
}

// unknownKeyServer returns the host of a Service that the input neither defines nor shows to be absent, or "".
func unknownKeyServer(m *mesh.Mesh, rule *security.JWTRule) string {
	for _, view := range m.Views {
		host, _, isAbsent := view.KeylessHost(rule.GetJwksUri())
		if host != "" && !isAbsent && rule.GetJwks() == "" {
			return host
		}
	}
	return ""
}

func usesServiceInInput(m *mesh.Mesh, rule *security.JWTRule) bool {
	address, err := url.Parse(rule.GetJwksUri())
	if err != nil {
		return false
	}
	return slices.ContainsFunc(m.Views, func(view *mesh.View) bool {
		host := address.Hostname()
		return len(view.ServicesByHost(host))+len(view.ServicesByHost(host+"."+view.Domain)) > 0 // the second is for NAME.NAMESPACE.svc
	})
}
