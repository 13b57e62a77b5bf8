package migration

import (
	"fmt"
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/netpol"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
)

// risks lists the effects of a plan that the comparisons do not show.
func (d *draft) risks() (risks []string) {
	if len(d.stages) == 0 {
		return nil
	}
	add := func(names []string, format string) {
		if len(names) > 0 {
			risks = append(risks, fmt.Sprintf(format, examples(names)))
		}
	}
	services := func(keep func(*service) bool) []string { return namesOf(filter(d.services, keep)) }
	policies := func(keep func(*policy) bool) (names []string) {
		for _, p := range d.policies {
			if slices.ContainsFunc(p.workloads, d.moves) && keep(p) {
				names = append(names, p.Kind+" "+p.Namespace+"/"+p.Name)
			}
		}
		return names
	}
	if !d.knowsInstallation() {
		risks = append(risks, "The input has no istiod. Before the first step, install Istio's ambient profile and the Gateway API CRDs, "+
			"and restart all sidecars.")
	}
	add(filter(d.switching(), func(name string) bool { return d.namespace(name).Annotations[snapshot.AssumedAnnotation] != "" }),
		"The labels of these namespaces are assumed: %s. Add their Namespace manifests, so that later runs see the progress.")
	add(d.serversWithLateClients(), "Clients unknown: the policies of %s also allow workloads that move in the same step. "+
		"If those send requests, they are denied until the step is complete. Traffic data shows the real order.")
	if !d.snap.Whole() {
		add(services(d.enforcesAtWaypoint), "Clients that are not in the input must move first if they depend on the HTTP policies of %s.")
	}
	add(services(d.hasPeers), "If the pods of these headless Services connect to each other, a restarted pod denies the others "+
		"until they have restarted too: %s.")
	lost, kept, repeated := d.clientRules()
	add(lost, "No moving workload is known to use these rules, which stop applying to them: %s.")
	add(repeated, "Requests from gateways will also pass the mesh routes of %s. A retry, rewrite or fault in both routes applies twice.")
	add(services(func(svc *service) bool { return d.needsWaypoint(svc) && !d.moving[svc.Namespace] }),
		"These Services do not move, but get a waypoint for their clients that do: %s.")
	add(policies(func(p *policy) bool { return p.needsEnvoy && !p.allows() && !p.denies() }),
		"Until their servers move, both the waypoint and the sidecar apply %s.")
	add(policies(func(p *policy) bool { return p.needsEnvoy && len(p.selector) == 0 }),
		"The HTTP rules of %s are copied for today's Services. A new Service needs a waypoint label and its own copy.")
	add(policies(func(p *policy) bool { return p.enforces(security.AuthorizationPolicy_AUDIT) }),
		"These AUDIT policies apply only to the Services that have a waypoint: %s.")
	add(namesOf(d.isolated), "A waypoint hides its clients from NetworkPolicies, so the AuthorizationPolicies *-network-isolation "+
		"repeat them by identity for %s. Denied clients get 403 instead of a timeout. Keep both up to date.")
	if d.network != nil {
		risks = append(risks, "A client that NetworkPolicies allow on port 15008 can reach every port of the pod. "+
			"Only declared ports were checked.")
	} else if d.snap.NetworkPoliciesUnread {
		risks = append(risks, netpol.UnreadNote+" They must allow TCP port 15008.")
	}
	add(services(func(svc *service) bool {
		return svc.servesHTTP() && !d.usesWaypoint(svc) && slices.ContainsFunc(svc.backends, d.moves)
	}),
		"Without a waypoint, these Services lose HTTP metrics, traces, HTTP access logs and default retries: %s.")
	add(kept, "Istio rates VirtualServices at waypoints as Alpha. The plan keeps %s.")
	return risks
}

func (d *draft) hasPeers(svc *service) bool {
	return slices.ContainsFunc(svc.backends, func(w *workload) bool {
		return d.moves(w) && w.running > 1 && w.deniesPlaintextAtHeadless(svc)
	})
}

// serversWithLateClients returns the servers that can move before a client which their policies allow.
func (d *draft) serversWithLateClients() (names []string) {
	for _, g := range d.groups {
		server := g.members[0]
		isLate := func(w *workload) bool {
			return !w.isCovered && w.group != g && d.moves(w) && d.stages[w].compare(d.stages[server]) >= 0 && !slices.Contains(g.known, w)
		}
		if d.moves(server) && slices.ContainsFunc(g.possible, isLate) {
			names = append(names, server.String())
		}
	}
	return names
}

// clientRules names the rules that moving clients lose, the VirtualServices that waypoints take over, and those of them
// that start to apply to a gateway's requests.
func (d *draft) clientRules() (lost, kept, repeated []string) {
	seen := map[sidecaronly.Rule]bool{}
	isGateway := func(w *workload) bool { return w.role == gateway }
	for _, w := range withDistinctRules(filter(d.workloads, d.moves)) {
		for _, rule := range filter(w.rules, func(r sidecaronly.Rule) bool { return !seen[r] }) {
			seen[rule] = true
			name := rule.Object.Namespace + "/" + rule.Object.Name
			isAccepted := slices.ContainsFunc(d.obstacles[w.Namespace], func(r Reason) bool { return r.Object == rule.Object })
			svc := d.byHost[rule.Service.Host]
			switch {
			case isAccepted:
			case !d.canMove(w, &rule) || svc != nil && !d.needsWaypoint(svc):
				lost = append(lost, rule.Object.Kind+" "+name)
			case rule.Object.Kind == "VirtualService":
				kept = append(kept, name)
			}
			if rule.Routes != nil && svc != nil && d.enforcesAtWaypoint(svc) && slices.ContainsFunc(d.knownClients(svc, anyEvidence), isGateway) {
				repeated = append(repeated, name)
			}
		}
	}
	return lost, kept, repeated
}
