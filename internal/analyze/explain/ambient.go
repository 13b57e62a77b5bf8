package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// stepOf returns the step of a hop that occurs at most once in a path, or nil.
func stepOf(e *follow.End, hop dataplane.Hop) *dataplane.Step {
	if i := slices.IndexFunc(e.Path.Steps, func(s *dataplane.Step) bool { return s.Hop == hop }); i >= 0 {
		return e.Path.Steps[i]
	}
	return nil
}

// path returns the steps of all proxies. ztunnel can only be the first or the last of them.
func (x *explainer) path(e *follow.End) (out []result.Hop) {
	if step := stepOf(e, dataplane.Ztunnel); step != nil {
		out = ztunnelRouteHops(step, e.Path.Steps[min(slices.Index(e.Path.Steps, step)+1, len(e.Path.Steps)-1)].Flow)
	}
	for i := range e.Rounds {
		out = append(out, x.hops(&e.Rounds[i])...)
	}
	if step := stepOf(e, dataplane.ZtunnelInbound); step != nil && step.Authorization != nil {
		out = append(out, authorizationHop(step))
	}
	return out
}

// ztunnelHop returns a step of the ztunnel on a pod's node.
func ztunnelHop(pod *dataplane.Pod, step string) result.Hop {
	view := pod.Proxy().View
	hop := result.Hop{Proxy: view.Namespace + "/ztunnel", Kind: result.Ztunnel, Step: step}
	if view.SharesGlobalServices() {
		hop.Cluster = pod.Proxy().ClusterName()
	}
	for _, z := range view.Ztunnels {
		if z.Node == pod.Node || len(view.Ztunnels) == 1 {
			hop.Proxy = z.Namespace + "/" + z.Name
		}
	}
	return hop
}

// ztunnelRouteHops describes the service and the workload that the client's ztunnel selects. sent is the resulting connection.
func ztunnelRouteHops(step *dataplane.Step, sent *dataplane.Flow) (out []result.Hop) {
	route := step.Route
	if route.Service != nil {
		hop := ztunnelHop(step.Flow.At, "service")
		hop.Name, hop.Object = route.Service.ResourceName(), step.Object
		out = append(out, hop)
	}
	hop := ztunnelHop(step.Flow.At, "workload")
	switch {
	case len(route.Endpoints) == 0 || step.Outcome.Reason == dataplane.ZtunnelInOtherNetwork:
		hop.Text, hop.Missing = "none", true
	case step.Outcome.Reason == dataplane.Passthrough:
		hop.Text = "none (passthrough)"
	case sent.Endpoint.IsGateway():
		hop.Name = "east-west gateway " + sent.NextHop().String()
	case sent.At != nil:
		hop.Name = nameOf(sent.At.Proxy())
	default:
		hop.Name = cmp.Or(sent.Endpoint.Name, sent.NextHop().Addr().String())
	}
	if route.Waypoint != nil {
		hop.Object = route.Waypoint.Ref()
	}
	return append(out, hop)
}

func authorizationHop(step *dataplane.Step) result.Hop {
	a, hop := step.Authorization, ztunnelHop(step.Flow.At, "authorization")
	hop.Name, hop.Object, hop.Allowed = nameOf(step.Flow.At.Proxy()), step.Object, a.Allowed
	switch {
	case step.Outcome.Reason == dataplane.NotModeled:
		hop.Text, hop.Allowed = "(unknown)", false
	case a.Allowed:
		hop.Text = "(allowed)"
	case a.Policy == nil:
		hop.Text = "(no ALLOW rule matches)"
	default:
		hop.Text = "(denied)"
	}
	return hop
}

// clientIdentity explains why the server does not see the identity of the original client.
func (x *explainer) clientIdentity(e *follow.End) []result.Cause {
	f := e.Path.Last().Flow
	if f.Tunnel == nil {
		return x.withoutHBONE(e)
	}
	opener := f.From
	if opener.IsAmbientGateway() { // it only passes the tunnel on
		opener = f.Origin.Flow.From
	}
	if !opener.IsWaypoint() {
		return nil
	}
	c := result.Cause{Text: "the destination pods see the waypoint's identity instead of the client's, " +
		"so their policies must allow the waypoint. To authorize the original client, attach a policy to the Service with targetRefs"}
	c.Word = result.CauseWaypointIdentity
	if w := opener.Proxy().View.WaypointRunBy(&opener.Meta); w != nil {
		c.Object = w.Ref()
	}
	return []result.Cause{c}
}

// usesOnlyHBONE reports whether a client cannot use the mutual TLS of sidecars.
func usesOnlyHBONE(client *mesh.Proxy) bool {
	return client.Kind == mesh.WaypointProxy || mesh.IsAmbient(client.Pod)
}

// withoutHBONE explains why the last connection of a path does not use a tunnel.
func (x *explainer) withoutHBONE(e *follow.End) []result.Cause {
	f := e.Path.Last().Flow
	if len(e.Rounds) < 2 || f.From == nil || f.At == nil || f.Tunnel != nil {
		return nil
	}
	switch client := &e.Rounds[len(e.Rounds)-2]; {
	case !f.At.Ambient && f.At.Labels["networking.istio.io/tunnel"] == "":
		return []result.Cause{{Object: x.causes.Owner(f.At.Pod), Text: "ztunnel and waypoints send plaintext to these pods, because the " +
			"sidecar does not accept HBONE. Set ISTIO_META_ENABLE_HBONE=true in the mesh's proxyMetadata, and restart the pods"}}
	case f.Origin == nil && !f.From.Ambient:
		return x.redirection(client)
	case f.Endpoint != nil && f.Endpoint.Message == nil:
		return []result.Cause{{Object: x.serviceRef(client.Proxy, x.host), Text: nameOf(client.Proxy) +
			" forwards the connection to its original destination address without HBONE. " +
			"This happens for headless Services and unknown destinations"}}
	}
	return nil
}

// ambientNotes returns the resources that are relevant to a request because its client or its server uses ambient mode.
func (x *explainer) ambientNotes(e *follow.End) (out []result.Cause) {
	if step := stepOf(e, dataplane.ZtunnelInbound); step != nil && step.Authorization != nil && step.Authorization.Allowed {
		if !step.Object.IsZero() && e.Path.Outcome.Succeeded() {
			out = append(out, result.Cause{Object: step.Object, Field: "spec.rules", Text: "this policy allows the connection at ztunnel"})
		}
		for _, policy := range step.Authorization.Policies {
			out = append(out, cause.UnenforceableRules(policy)...)
		}
	}
	out = append(out, hiddenSourceAddress(e)...)
	svc := cmp.Or(e.Path.BackendService(), x.causes.Service(x.caller, x.host))
	first := stepOf(e, dataplane.Ztunnel)
	usesWaypoint := first != nil && first.Route.Waypoint != nil ||
		slices.ContainsFunc(e.Path.Steps, func(s *dataplane.Step) bool { return s.Flow.At.IsWaypoint() && !s.Flow.EastWest })
	if svc == nil || usesWaypoint || x.caller.View.Ambient == nil {
		return append(out, x.routesIgnoredByWaypoint(e)...)
	}
	return append(out, x.withoutWaypoint(svc, first != nil)...)
}

// hiddenSourceAddress returns the IP address conditions that can have caused an Envoy to deny a tunneled request.
func hiddenSourceAddress(e *follow.End) (out []result.Cause) {
	last := e.Last()
	if last.Call.Tunnel == nil || last.Proxy.View.Behaviours.HBONE.SourceAddressState {
		return nil
	}
	for _, rule := range last.Branch.Denial() {
		policy, i := cause.PolicyOf(last.Proxy.View, rule.Rule)
		if policy != nil && i < len(policy.Spec.GetRules()) && cause.TestsSourceAddress(policy.Spec.GetRules()[i]) {
			out = append(out, result.Cause{Object: policy.Ref(), Field: fmt.Sprintf("spec.rules[%d]", i), Text: cause.SourceAddressInTunnel})
		}
	}
	return out
}

// ambientPod lists the policies and waypoints that apply to the traffic that a pod in ambient mode receives.
func (x *explainer) ambientPod() *result.Explanation {
	out, view := x.blank(), x.caller.View
	out.Outcome = result.Outcome{Works: true, Judged: true, Share: 1}
	out.Outcome.Text = nameOf(x.caller) + " is in ambient mode, so ztunnel handles its traffic"
	out.Why = peerAuthentication(&follow.Round{Proxy: x.caller})
	for _, policy := range x.ways.Network().ZtunnelPolicies(x.pod()) {
		if policy.Source != nil {
			out.Why = append(out.Why, result.Cause{Object: policy.Source.Ref(), Text: "ztunnel enforces this policy"})
			out.Why = append(out.Why, cause.UnenforceableRules(policy)...)
		}
	}
	for _, svc := range view.Services {
		if svc.Namespace != x.caller.Namespace || len(svc.Selector) == 0 || !x.caller.Labels.Include(svc.Selector) {
			continue
		}
		c, b := result.Cause{Object: svc.Ref, Text: "the pod belongs to this service, which has no waypoint"}, view.ServiceWaypoint(svc)
		if b.Waypoint != nil {
			c.Text = "the pod belongs to this service, which uses waypoint " + b.Waypoint.Namespace + "/" + b.Waypoint.Name
		}
		out.Why = append(append(out.Why, c), cause.WaypointProblems(&b, svc.Namespace)...)
	}
	return out
}

// describeTunnel changes the description of a connection that uses HBONE.
func describeTunnel(c *result.HopConnection, e *follow.End, round int, endpoint *calls.Endpoint) {
	if c.HBONE = endpoint.Tunnel.IsValid(); !c.HBONE {
		return
	}
	if c.TLS.Mode == "DISABLE" { // otherwise, the proxy also originates TLS inside the tunnel
		c.TLS.Mode, c.TLS.TrustRoots, c.TLS.ClientCertificate = "ISTIO_MUTUAL", secretSource("ROOTCA"), e.Rounds[round].Proxy.Identity()
	}
	next := round + 1
	if next < len(e.Rounds) && passesTLS(e, next) {
		next++
	}
	if next < len(e.Rounds) && e.Rounds[next].Proxy.Kind == mesh.WaypointProxy {
		c.To = nameOf(e.Rounds[next].Proxy)
	}
}
