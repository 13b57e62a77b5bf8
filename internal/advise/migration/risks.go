package migration

import (
	"fmt"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// risks lists the effects of a plan that the comparisons do not show.
func (d *draft) risks() (risks []string) {
	add := func(names []string, format string) {
		if len(names) > 0 {
			risks = append(risks, fmt.Sprintf(format, examples(names)))
		}
	}
	addAll := func(names []string, format string) {
		if len(names) > 0 {
			risks = append(risks, fmt.Sprintf(format, strings.Join(distinct(names), "; ")))
		}
	}
	risks = d.sharedFileRisks()
	addAll(policyNames(d.deleted), "The last step deletes these policies: %s. From then on, edit their copies, which the waypoints enforce.")
	addAll(policyNames(d.reduced), "The last step removes the rules that ztunnel cannot enforce from these policies: %s. "+
		"From then on, edit those rules in the copies.")
	addAll(policyNames(d.deadOriginals), "After the last step, clients cannot connect by address to the pods that these policies select: %s.")
	isCopiedPerService := func(p *policy) bool {
		isChanged := slices.ContainsFunc(p.workloads, d.moves) || slices.Contains(d.deleted, p) || slices.Contains(d.reduced, p)
		return isChanged && p.needsEnvoy && len(p.selector) == 0
	}
	addAll(policyNames(filter(d.policies, isCopiedPerService)),
		"The HTTP rules of these policies are copied for today's Services: %s. A new Service needs a waypoint label and its own copy.")
	add(filter(sortedKeys(d.moving), d.lacksManifest), "These namespaces have no manifest in the input, so their labels are assumed: %s. "+
		"New workloads there can get sidecars until the namespace is labeled. To plan that step and confirm it, add the manifests "+
		"with their current labels, or plan from the cluster.")
	risks = append(risks, d.immutableJobRisks()...)
	if len(d.steps) == 0 {
		risks = append(risks, d.awaitedRestarts(nil)...)
	}
	if len(d.stages) == 0 {
		return risks
	}
	services := func(keep func(*service) bool) []string { return namesOf(filter(d.services, keep)) }
	policies := func(keep func(*policy) bool) []string {
		return policyNames(filter(d.policies, func(p *policy) bool { return slices.ContainsFunc(p.workloads, d.moves) && keep(p) }))
	}
	if !d.knowsInstallation() {
		risks = append(risks, "The input has no istiod. Before the first step, install Istio's ambient profile and the Gateway API CRDs, "+
			"and restart all sidecars.")
	}
	var managers []string
	for i := range d.steps {
		managers = append(managers, d.steps[i].ManagedBy...)
	}
	add(managers, "Changes that are made only in the cluster would be reverted by %s. Commit each step to the source.")
	if !d.snap.Whole() {
		add(services(d.enforcesAtWaypoint), "Clients that are not in the input must move first if they depend on the HTTP policies of %s.")
	}
	add(services(d.hasPeers), "If the pods of these headless Services connect to each other, a restarted pod denies the others "+
		"until they have restarted too: %s.")
	addAll(d.sharedLimits(), "Each sidecar has its own connection limits today. At a waypoint, which starts with one replica, all clients "+
		"share them, and excess requests get 503. Before clients move, multiply the limits by the client pods per waypoint replica: %s.")
	addAll(d.remainingFilters(), "These EnvoyFilters patch sidecars that stay. Their inbound HTTP filters also get the CONNECT requests of "+
		"clients in ambient mode, and must not reject them: %s.")
	add(namesOf(filter(d.workloads, func(w *workload) bool { return d.moves(w) && w.group != nil && d.isGuarded(w) })),
		"From their move until the last step, %s accept direct connections from their own service accounts, without the HTTP checks.")
	addAll(d.deniedMirrors, "A waypoint sends mirrored requests with its own identity, so the destination denies them: %s.")
	lost, kept, repeated := d.clientRules()
	addAll(lost, "No moving workload is known to use these rules, which stop applying to them: %s.")
	add(repeated, "Requests from gateways will also pass the mesh routes of %s. A retry, rewrite or fault in both routes applies twice.")
	add(services(func(svc *service) bool { return d.needsWaypoint(svc) && !d.moving[svc.Namespace] }),
		"These Services do not move, but get a waypoint for their clients that do: %s.")
	add(policies(func(p *policy) bool { return p.needsEnvoy && !p.allows() && !p.denies() }),
		"Until their servers move, both the waypoint and the sidecar apply %s.")
	add(policies(func(p *policy) bool { return p.needsEnvoy }),
		"Between the move of their servers and the last step, lint reports that ztunnel cannot enforce %s. The waypoints enforce the copies.")
	add(policies(func(p *policy) bool { return p.enforces(security.AuthorizationPolicy_AUDIT) }),
		"These AUDIT policies apply only to the Services that have a waypoint: %s.")
	add(namesOf(d.isolated), "A waypoint hides its clients from NetworkPolicies, so the AuthorizationPolicies *-network-isolation "+
		"repeat them by identity for %s. Denied clients get 403 instead of a timeout. Keep both up to date.")
	add(namesOf(d.restricted), "Port 15008 leads to every port of a pod, so the AuthorizationPolicies *"+closedPortsSuffix+" deny the ports "+
		"that NetworkPolicies close for %s. When you open another port, edit both.")
	if d.network != nil {
		risks = append(risks, "A client that your own NetworkPolicies allow on port 15008 can reach every port of the pod.")
	} else if d.snap.NetworkPoliciesUnread {
		risks = append(risks, netpol.UnreadNote+" They must allow TCP port 15008.")
	}
	add(services(func(svc *service) bool {
		return svc.servesHTTP() && !d.usesWaypoint(svc) && slices.ContainsFunc(svc.backends, d.moves)
	}),
		"Without a waypoint, these Services lose HTTP metrics, traces, HTTP access logs and default retries: %s.")
	add(services(func(svc *service) bool { return svc.servesHTTP() && d.usesWaypoint(svc) }),
		`Waypoints report the HTTP metrics of %s with reporter="waypoint". Update the dashboards, alerts, autoscalers and canary checks `+
			`that query reporter="destination" or "source", because they lose their data.`)
	addAll(d.canaries(), `Flagger's built-in checks query reporter="destination", so these Canaries need metric templates for waypoints: %s.`)
	addAll(d.telemetries(), "These Telemetry resources select pods, so they stop applying with the sidecars: %s.")
	add(kept, "Istio rates VirtualServices at waypoints as Alpha. The plan keeps %s.")
	return risks
}

func policyNames(policies []*policy) (names []string) {
	for _, p := range policies {
		names = append(names, p.Kind+" "+p.Namespace+"/"+p.Name)
	}
	return names
}

func (d *draft) remainingFilters() (names []string) {
	for _, w := range filter(d.workloads, func(w *workload) bool { return hasSidecar(w) && !d.moves(w) }) {
		for _, f := range d.finders[w.proxy.View].Filters(w.proxy) {
			names = append(names, f.Namespace+"/"+f.Name)
		}
	}
	return names
}

func (d *draft) canaries() (names []string) {
	for i := range d.snap.Callers {
		if c := &d.snap.Callers[i]; c.Kind == "Canary" && d.moving[c.Namespace] {
			names = append(names, c.Namespace+"/"+c.Name)
		}
	}
	return names
}

func (d *draft) telemetries() (names []string) {
	for i := range d.snap.Telemetries {
		t := &d.snap.Telemetries[i]
		selector := t.Spec.GetSelector().GetMatchLabels()
		isSelected := func(w *workload) bool { return d.moves(w) && w.proxy.Labels.Include(selector) }
		if len(selector) > 0 && slices.ContainsFunc(d.inNamespace[t.Namespace], isSelected) {
			names = append(names, t.Namespace+"/"+t.Name)
		}
	}
	return names
}

func (d *draft) hasPeers(svc *service) bool {
	return slices.ContainsFunc(svc.backends, func(w *workload) bool {
		return d.moves(w) && w.running > 1 && w.deniesPlaintextAtHeadless(svc)
	})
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
