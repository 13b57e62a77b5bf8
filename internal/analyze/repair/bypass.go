package repair

import (
	"fmt"
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// This file finds the limits of a server's clients that no ALLOW rule shows, so that a copy of such a rule would lack them.
// Proposal.Verify cannot notice that. It knows which client may gain which port, but not which requests.

// exceedsCallers returns why a new request that now works must not, or "". Even without a new rule, an edit such as a
// ReferenceGrant can let a client past the limits of all the server's known clients.
func (at *site) exceedsCallers() (refusal string) {
	l, isKnown := at.link()
	if !isKnown || !at.need.isKnown || at.need.Fate != result.CallUnreachable {
		return ""
	}
	view, svc := l.to.Proxy().View, at.end.Path.BackendService()
	for _, pod := range at.ways.Network().Pods() {
		isProtected := pod.IsWaypoint() && slices.Contains(pod.Proxy().WaypointServices(), svc) && len(enforcedBy(pod.Proxy(), svc)) > 0
		if isProtected && view.ServiceWaypoint(svc).Waypoint != nil && !svc.Headless() {
			return at.bypassedWaypoint(l)
		}
	}
	isVersion := at.versionsOf(l.from)
	for _, pod := range at.ways.Network().Pods() {
		if svc == nil || isVersion(pod) || !at.hasAddress(pod, svc.Host) {
			continue
		}
		refusal = missedDenial(enforcedBy(l.to.Proxy(), nil), l, l.clientOf(pod))
		if refusal == "" {
			break
		}
	}
	return refusal
}

// bypassedWaypoint returns why a client must not be admitted to pods whose other clients pass a waypoint, or "".
func (at *site) bypassedWaypoint(l link) (refusal string) {
	if l.service != nil {
		return ""
	}
	view := l.to.Proxy().View
	services := []*mesh.Service{at.end.Path.BackendService()}
	for _, target := range l.to.Proxy().Targets {
		if target.TargetPort == l.port {
			services = append(services, target.Service)
		}
	}
	for _, svc := range services {
		binding := view.ServiceWaypoint(svc)
		if binding.Requested.Name == "" || svc.Headless() { // no request for a headless Service passes its waypoint
			continue
		}
		remedy := "Move " + nameOf(l.from) + " to ambient mode"
		switch {
		case binding.Waypoint == nil:
			remedy = "Check that the input has that waypoint, and that it accepts the Service"
		case l.from.IsGateway():
			remedy = fmt.Sprintf(`Add the label istio.io/ingress-use-waypoint: "true" to Service %s/%s`, svc.Namespace, svc.Ref.Name)
		case l.from.Ambient:
			remedy = "Send the requests to " + svc.Host
		}
		return bypassOf(l, &binding) + remedy + ", and run the check again"
	}
	if binding := view.WorkloadWaypoint(&l.to.Meta); binding.Waypoint != nil {
		return bypassOf(l, &binding) + "Send the requests through that waypoint"
	}
	return ""
}

func bypassOf(l link, binding *mesh.WaypointBinding) string {
	return fmt.Sprintf("%s bypasses waypoint %s/%s, whose policies would then not protect %s. ",
		nameOf(l.from), binding.Requested.Namespace, binding.Requested.Name, nameOf(l.to))
}

// isForWaypoints reports a rule whose clients in the input are all waypoints. Their own clients have other limits.
func (p peer) isForWaypoints() bool {
	return len(p.pods) > 0 && !slices.ContainsFunc(p.pods, func(pod *dataplane.Pod) bool { return !pod.IsWaypoint() })
}

// clients returns the identities of a peer's pods, and those that its rule lists.
func (p peer) clients() (clients []authz.Client) {
	for _, pod := range p.pods {
		clients = append(clients, p.link.clientOf(pod))
	}
	for _, from := range p.GetFrom() {
		clients = append(clients, authz.ListedIn(p.link.to.Proxy().View.Config, from.GetSource(), p.policy.Namespace)...)
	}
	return clients
}

// missedDenial returns why a new client would have more access than its peers, or "".
// That happens if a DENY or CUSTOM rule applies to some requests of a peer, but not to the new client.
func missedDenial(enforced []*authorizationPolicy, l link, others ...authz.Client) (refusal string) {
	for _, r := range rulesOn(enforced, l) {
		action := r.policy.Spec.GetAction()
		isMatched := func(c authz.Client) bool { return c.MeetsRule(r.Rule, r.policy.Namespace) }
		// A client that is denied altogether is no peer.
		isLimit := action == security.AuthorizationPolicy_CUSTOM || action == security.AuthorizationPolicy_DENY && r.testsRequests()
		if isLimit && !isMatched(l.clientOf(l.from)) && slices.ContainsFunc(others, isMatched) {
			return fmt.Sprintf("a %s rule of %s limits other clients of %s, but not %s. Apply that rule to it too, and run the check again",
				action, r.describe(), nameOf(l.to), nameOf(l.from))
		}
	}
	return ""
}

// testsRequests reports whether a rule depends on more than the client's identity and the port.
func (r portRule) testsRequests() bool {
	hasSourceLimit := r.hasSource(func(s *security.Source) bool {
		return len(s.GetRequestPrincipals())+len(s.GetNotRequestPrincipals())+len(s.GetRemoteIpBlocks())+len(s.GetNotRemoteIpBlocks()) > 0
	})
	isOtherCondition := func(c *security.Condition) bool { return !authz.TestsIdentity(c) }
	return hasSourceLimit || limitsOf(&security.Rule{To: r.copied.GetTo()}) != "" || slices.ContainsFunc(r.GetWhen(), isOtherCondition)
}
