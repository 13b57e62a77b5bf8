package explain

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// redirection names what keeps connections of or to a pod from its proxy.
func (x *explainer) redirection(r *follow.Round) []result.Cause {
	p := r.Proxy
	c := result.Cause{
		Object: p.Pod.Ref(), Text: fmt.Sprintf("the pod's annotations exclude this traffic on port %d from sidecar capture", r.Port()),
	}
	switch {
	case r.Call.Destination.Addr().IsLoopback():
		c.Text = "traffic to loopback addresses bypasses the sidecar"
	case p.Namespace == "":
		return nil // the API server or Prometheus, which no setting adds to the mesh
	case mesh.IsAmbient(p.Pod):
		c.Text = "traffic to the pod's own address bypasses ztunnel"
	case p.IsPlain():
		c.Text = "the pod has no sidecar, so its requests use neither Istio routing nor mutual TLS"
		return append([]result.Cause{c}, x.causes.NotInjected(p.View, p.Pod)...)
	case p.Metadata.Interception == "NONE":
		c.Text = "the pod uses interception mode NONE, so the sidecar receives only the traffic that is sent directly to one of its listeners"
	case dataplane.ProxyUser(p) != "" && r.Call.Via == calls.Outbound:
		c.Object, c.Field = x.ways.Network().PodOf(p).Definition("spec." + dataplane.ProxyUser(p))
		c.Text = "the application runs as user or group 1337, like the proxy, so its requests bypass the sidecar"
	case dataplane.OnlyDefaultsExclude(p, r.Call.Via, netip.AddrPortFrom(r.Call.Destination.Addr(), uint16(r.Port()))):
		c.Object = p.View.Istiod.Ref()
		c.Text = fmt.Sprintf("the installation's global.proxy values exclude this traffic on port %d from sidecar capture", r.Port())
	default:
		c.Object = x.causes.Owner(p.Pod)
	}
	return []result.Cause{c}
}

// has tells whether a proxy gets a cluster.
func (x *explainer) has(p *mesh.Proxy, cluster string) bool {
	return x.config(p).Message("cds", cluster, nil) != nil
}

// tokens names the policies that say which tokens a proxy takes.
func (x *explainer) tokens(p *mesh.Proxy) (out []result.Cause) {
	for _, policy := range p.View.Policies.RequestAuthentications {
		visible := policy.Namespace == p.Namespace || policy.Namespace == p.View.RootNamespace
		if (p.Kind == mesh.SidecarProxy || p.Kind == mesh.RouterProxy) && (!visible || !scope.Attaches(policy.Spec, policy.Namespace, p)) {
			continue
		}
		var issuers []string
		c := result.Cause{Object: policy.Ref(), Field: "spec.jwtRules"}
		for i, rule := range policy.Spec.GetJwtRules() {
			if issuers = append(issuers, rule.GetIssuer()); len(rule.GetAudiences()) > 0 {
				issuers[i] += " for audience " + strings.Join(rule.GetAudiences(), " or ")
			}
			if host, _, known := p.View.KeylessHost(rule.GetJwksUri()); host != "" && known && rule.GetJwks() == "" {
				c.Field, c.Text = fmt.Sprintf("spec.jwtRules[%d].jwksUri", i), "istiod cannot fetch the JWKS because no Service defines "+host
			}
		}
		c.Text = cmp.Or(c.Text, "the policy accepts JWTs issued by "+strings.Join(issuers, ", "))
		if slices.ContainsFunc(x.config(p).Reasons, func(r result.Reason) bool { return r.Object == policy.Ref() }) {
			out = append(out, c)
		}
	}
	return out
}

// declaredTLS names the service whose port seems to be for TLS, though proxies send plaintext.
func (x *explainer) declaredTLS(e *follow.End) []result.Cause {
	a := x.answerOf(e)
	svc := x.causes.Service(e.Last().Proxy, a.Service)
	if svc == nil || svc.Port(a.Port) == nil {
		return nil
	}
	seems := "is declared " + string(svc.Port(a.Port).Protocol)
	if !svc.Port(a.Port).Protocol.IsTLS() {
		seems = "forwards to external port 443"
	}
	return []result.Cause{{
		Object: svc.Ref, Field: "spec.ports", Text: fmt.Sprintf("port %d %s, but no DestinationRule originates TLS for it", a.Port, seems),
	}}
}

// lastObject is the last object on the way.
func (x *explainer) lastObject(r *follow.Round) []result.Cause {
	hops := x.hops(r)
	for i := len(hops) - 1; i >= 0; i-- {
		if !hops[i].Object.IsZero() {
			return []result.Cause{{
				Object: hops[i].Object,
				Text:   "the request ends at " + strings.Join(strings.Fields(hops[i].Step+" "+hops[i].Name+" "+hops[i].Text), " "),
			}}
		}
	}
	return nil
}
