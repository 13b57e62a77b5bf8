package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// why returns the resources that decide the outcome, most important first, followed by those that were expected to apply.
func (x *explainer) why(e *follow.End) []result.Cause {
	return x.causes.Locate(x.caller.View, slices.Concat(x.withRelated(e, x.deciding(e)), x.ambientNotes(e), x.ignored(e)))
}

func (x *explainer) deciding(e *follow.End) (out []result.Cause) {
	if causes := x.reasonCauses(e); len(causes) > 0 {
		return causes
	}
	if causes, handled := x.ambientCauses(e); handled {
		return causes
	}
	last := e.Last()
	switch {
	case e.Outcome.Fate == calls.Answered && !x.caller.IsPlain():
		return x.shaped(e)
	case e.Outcome.Fate <= calls.PassedOn && x.caller.IsPlain():
		return x.redirection(&e.Rounds[0])
	}
	if passed := &e.Rounds[0]; !x.caller.IsPlain() && passed.Branch.Outcome.Fate == calls.PassedOn && passed != last && e.Outcome.Fate >= calls.PassedOn {
		if passed.Branch.Outcome.Details == follow.NotRedirected {
			out = x.redirection(passed)
		} else {
			out = x.unknown(passed.Proxy)
		}
	}
	if e.Outcome.Fate == calls.PassedOn && len(out) > 0 {
		return out
	}
	return append(out, x.whyAt(e, last)...)
}

// redirection names what keeps connections of or to a pod from its proxy.
func (x *explainer) redirection(r *follow.Round) []result.Cause {
	p := r.Proxy
	c := result.Cause{
		Object: p.Pod.Ref(), Text: fmt.Sprintf("the pod's annotations exclude this traffic on port %d from sidecar capture", r.Port()),
	}
	switch {
	case r.Call.Destination.Addr().IsLoopback():
		c.Text = "traffic to loopback addresses bypasses the sidecar"
	case mesh.IsAmbient(p.Pod):
		c.Text = "traffic to the pod's own address bypasses ztunnel"
	case p.IsPlain():
		c.Text = "the pod has no sidecar, so its requests use neither Istio routing nor mutual TLS"
		return append([]result.Cause{c}, x.causes.NotInjected(p.View, p.Pod)...)
	case p.Metadata.Interception == "NONE":
		c.Text = "the pod uses interception mode NONE, so the sidecar receives only the traffic that is sent directly to one of its listeners"
	default:
		c.Object = x.causes.Owner(p.Pod)
	}
	return []result.Cause{c}
}

// whyAt is about the proxy where the call ended.
func (x *explainer) whyAt(e *follow.End, last *follow.Round) []result.Cause {
	o := last.Branch.Outcome
	if strings.HasSuffix(o.Details, follow.NotRedirected) && e.Outcome.Details != follow.NoName {
		return x.redirection(last)
	}
	if e.Outcome.Details == follow.OtherHost {
		return takesPort(&e.Rounds[0])
	}
	switch o.Details {
	case follow.NoProxy, follow.NoMember:
		return x.callersTLS(last)
	case calls.UpgradeFailed:
		return []result.Cause{{Text: "Istio enables only WebSocket upgrades; other upgrade types need an EnvoyFilter that adds " +
			"upgrade_configs"}}
	case calls.InvalidTrustRoots:
		out := x.callersTLS(last)
		for i := range out {
			out[i].Field, out[i].Text = "spec.validation.caCertificateRefs", "the CA certificate reference must name a ConfigMap with the key ca.crt"
		}
		return out
	case follow.OtherPort:
		return x.targetPort(e)
	case follow.DoubleTLS:
		if len(e.Rounds) > 1 { // the server's proxy has passed it on
			last = &e.Rounds[len(e.Rounds)-2]
		}
		return x.callersTLS(last)
	case follow.OtherIdentity:
		return wantedNames(&e.Rounds[len(e.Rounds)-2], last.Proxy)
	case calls.ClientAddress:
		out := x.lastObject(last)
		for i := range out {
			out[i].Field, out[i].Text = "spec.rules", "the policy matches on the client's IP address"
		}
		return out
	}
	if e.Outcome.Details == follow.Plaintext {
		return x.declaredTLS(e)
	}
	if turnsAway(e) {
		return x.whyMisfit(e)
	}
	_, policy, _ := strings.Cut(strings.TrimSuffix(o.Details, "]"), "rbac_access_denied_matched_policy[")
	switch {
	case e.Outcome.Details == follow.NoName:
		if svc := x.causes.Service(x.caller, x.host); svc != nil && svc.ExternalName == "" {
			return []result.Cause{{Object: svc.Ref, Text: "the client's DNS lookup of this hostname finds no ready pod of the Service"}}
		} else if svc != nil {
			return []result.Cause{{
				Object: svc.Ref, Field: "spec.externalName", Text: "the Service is an alias for " + svc.ExternalName + ", but no Service has that name",
			}}
		}
		return nil
	case e.Outcome.Details == follow.NoEndpoint:
		return x.causes.NoEndpoints(e.Rounds[0].Proxy, envoy.OutboundCluster(x.target.Port, "", x.host))
	case e.Outcome.Fate == calls.PassedOn, e.Outcome.Details == follow.NoPort:
		return x.unknown(e.Rounds[0].Proxy)
	case o.Fate == calls.NotReached:
		return x.notListening(last.Proxy, x.target.Port, int(last.Port()))
	case o.Flag == "NC" && o.Cluster == envoy.UnknownService:
		return x.refusedBackends(last)
	case o.Flag == "NC":
		return x.causes.NoCluster(last.Proxy, o.Cluster, x.target.Port)
	case o.Flag == "UH" && o.Cluster != envoy.BlackHoleCluster:
		if out := unaddressed(last); len(out) > 0 {
			return out
		}
		return x.causes.NoEndpoints(last.Proxy, o.Cluster)
	case o.Flag == "UAEX" && !x.has(last.Proxy, o.Cluster):
		return x.causes.NoCluster(last.Proxy, o.Cluster, 0)
	case o.Flag == "UAEX":
		return x.causes.NoEndpoints(last.Proxy, o.Cluster)
	case policy != "":
		return x.denied(e)
	case strings.HasPrefix(o.Details, "jwt_"):
		return x.tokens(last.Proxy)
	case o.Flag == "NR" && last.Branch.Outcome.Status == 404 && last.Proxy.Kind == mesh.RouterProxy:
		return x.unbound(last)
	case o.Flag == "NR" && o.Status == 404:
		if out := x.noMatch(last); len(out) > 0 {
			return out
		}
		return x.lastObject(last)
	case o.Flag == "DPE" && last.Proxy.Kind == mesh.SidecarProxy && !e.FailsHandshake():
		return []result.Cause{{
			Object: x.because(last.Proxy, "lds", last.Branch.At(calls.Listener).Name), Field: "spec.ports", Text: "the port is declared as HTTP",
		}}
	case o.Flag == "DPE" && len(x.encryptedToPlain(last)) > 0:
		return x.encryptedToPlain(last)
	case o.Flag == "FI" && last.Branch.At(calls.Route) != nil:
		object, field := x.routeObject(last, last.Branch.At(calls.Route))
		return []result.Cause{{Object: object, Field: field, Text: "the route injects an abort fault"}}
	case last.Proxy.Kind == mesh.RouterProxy && last.Branch.At(calls.Listener) != nil && o.Status == 0:
		return x.refusedBy(e)
	case e.Outcome.Flag == "UF" && len(e.Rounds) > 1:
		return x.callersTLS(&e.Rounds[len(e.Rounds)-2])
	case o.Flag == "UPE":
		return x.speaksHTTP1(last.Proxy, o.Cluster)
	case o.Fate == calls.Refused:
		if at := last.Branch.At(calls.Route); at != nil && at.Name == "block_all" || o.Cluster == envoy.BlackHoleCluster {
			return append(x.unknown(last.Proxy), x.causes.RegistryOnly(last.Proxy))
		}
		return x.lastObject(last)
	}
	return nil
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

// Causes returns the resources that decide the outcome of a traced request, most important first. It lets other commands
// report the same causes as explain. The path must come from ways.Trace.
func Causes(ways *follow.Follower, e *follow.End) []result.Cause {
	m, r := ways.Network().Mesh, e.Path.Steps[0].Flow.Request
	x := &explainer{mesh: m, ways: ways, causes: cause.New(m, ways), caller: e.Rounds[0].Proxy, target: Target{
		Scheme: string(r.Scheme), Host: r.Host, Port: r.Port, Path: r.Path, Method: r.Method, Header: r.Header, SNI: r.SNI,
	}}
	x.serviceCalled()
	return x.why(e)
}
