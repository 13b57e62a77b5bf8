package explain

import (
	"cmp"
	"fmt"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// denied returns the policies that deny a request, followed by the resources that gave the request the attributes they reject.
func (x *explainer) denied(e *follow.End) []result.Cause {
	out, decisive := x.causes.Denied(e.Last().Proxy, &e.Last().Branch)
	for _, a := range decisive {
		switch {
		case a.Key == "source.principal" && a.Value == "":
			out = append(out, x.noIdentity(e)...)
		case a.Key == "source.principal" && e.Last().Call.Tunnel != nil:
			out = append(out, x.clientIdentity(e)...)
		case strings.HasPrefix(a.Key, "request.auth.") && a.Value == "":
			out = append(out, noToken(e)...)
		case a.Key == "remote.ip" && x.caller.Kind == mesh.RouterProxy && x.target.Header.Get("X-Forwarded-For") != "":
			out = append(out, x.trustedProxies())
		default:
			out = append(out, x.rewrites(e, a.Key)...)
		}
	}
	return out
}

// noIdentity explains why a connection arrives without a client certificate.
func (x *explainer) noIdentity(e *follow.End) (out []result.Cause) {
	if len(e.Rounds) < 2 {
		return nil
	}
	client := &e.Rounds[len(e.Rounds)-2]
	switch {
	case usesOnlyHBONE(client.Proxy):
		return x.withoutHBONE(e)
	case client.Proxy.IsPlain():
		return x.redirection(client)
	case modeOf(e.Last()) == mesh.MTLSDisable:
		out = peerAuthentication(e.Last())
	default:
		out = x.callersTLS(client)
	}
	for i := range out {
		out[i].Text += ", so the client has no identity"
	}
	return out
}

// noToken explains why a proxy has no verified JWT claims.
func noToken(e *follow.End) (out []result.Cause) {
	for i := range e.Rounds[:len(e.Rounds)-1] {
		r := &e.Rounds[i]
		for _, policy := range requestAuthentications(r.Proxy) {
			for j, rule := range policy.Spec.GetJwtRules() {
				if issuer := r.Branch.Effects.RemovedTokenIssuer; issuer != "" && rule.GetIssuer() == issuer {
					out = append(out, result.Cause{
						Object: policy.Ref(), Field: fmt.Sprintf("spec.jwtRules[%d].forwardOriginalToken", j),
						Text: nameOf(r.Proxy) + " removes the JWT after verifying it, because forwardOriginalToken is not true",
					})
				}
			}
		}
	}
	server := e.Last()
	policies := requestAuthentications(server.Proxy)
	if len(policies) == 0 {
		return append(out, result.Cause{Text: "no RequestAuthentication selects " + nameOf(server.Proxy) + ", so its proxy ignores JWTs"})
	}
	for _, policy := range policies {
		for j, rule := range policy.Spec.GetJwtRules() {
			if len(rule.GetFromHeaders())+len(rule.GetFromParams())+len(rule.GetFromCookies()) > 0 {
				out = append(out, result.Cause{
					Object: policy.Ref(), Field: fmt.Sprintf("spec.jwtRules[%d]", j),
					Text: "the JWT is read only from the headers, parameters or cookies that this jwtRules entry lists",
				})
			}
		}
	}
	return out
}

func requestAuthentications(p *mesh.Proxy) (out []*snapshot.Config[*security.RequestAuthentication]) {
	for _, policy := range p.View.Policies.RequestAuthentications {
		if cause.Selects(policy, p) {
			out = append(out, policy)
		}
	}
	return out
}

// trustedProxies returns the setting that decides which X-Forwarded-For address a gateway uses.
func (x *explainer) trustedProxies() result.Cause {
	p := x.caller
	text := fmt.Sprintf("the gateway reads the client's IP address from X-Forwarded-For, and is configured to trust %d proxies in front of "+
		"it",
		p.Config.GetGatewayTopology().GetNumTrustedProxies())
	return x.causes.TopologySetting(p, "numTrustedProxies", text)
}

// rewrites returns the routes that change a request attribute before the last proxy sees it.
func (x *explainer) rewrites(e *follow.End, key string) (out []result.Cause) {
	value := func(c *calls.Call) string {
		if name, isHeader := strings.CutPrefix(key, "request.headers["); isHeader && !calls.ManagedHeader(strings.TrimSuffix(name, "]")) {
			return c.Header.Get(strings.TrimSuffix(name, "]"))
		}
		return map[string]string{"request.path": cmp.Or(c.Path, "/"), "request.host": c.Authority}[key]
	}
	for i := range e.Rounds[:len(e.Rounds)-1] {
		r := &e.Rounds[i]
		if at := r.Branch.At(calls.Route); at != nil && value(&r.Call) != value(&e.Rounds[i+1].Call) {
			if object, field := x.routeObject(r, at); !object.IsZero() {
				out = append(out, result.Cause{Object: object, Field: field, Text: "this route changes " + key + " before the policy is evaluated"})
			}
		}
	}
	return out
}
