package migration

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	extensions "istio.io/api/extensions/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// findObstacles records what the resources show without a simulation. The unsupported features are those of
// https://istio.io/latest/docs/ambient/migrate/.
func (s *survey) findObstacles() {
	s.resourceObstacles = map[string][]Reason{}
	enrollment := s.finalEnrollment()
	for _, name := range s.candidates {
		if reason, stops := s.stopReason(); stops {
			s.resourceObstacles[name] = []Reason{reason}
		}
		if slices.ContainsFunc(s.inNamespace[name], s.isAssumedAmbient) {
			s.addObstacle(name, Blocked, s.namespace(name).Ref(), "The Namespace is not in the input, so its workloads might still have sidecars.",
				"Add its manifest, or plan from the cluster.")
		}
		sidecars := filter(s.inNamespace[name], hasSidecar)
		if len(sidecars) == 0 {
			continue
		}
		s.checkNamespace(name, sidecars[0].proxy.View)
		for _, w := range sidecars {
			s.checkPlatform(w)
			s.checkNodes(w)
			s.checkSidecar(w)
			s.checkSidecarUse(w)
			s.checkServer(w)
			s.checkInjection(w, enrollment)
		}
		s.checkClients(sidecars)
	}
	s.checkPublicEntries()
	s.findCycles()
}

// addObstacle keeps one example for each resource and remedy.
func (s *survey) addObstacle(namespace string, state State, cause result.Ref, text, remedy string) {
	isSame := func(r Reason) bool { return r.Object == cause && r.Remedy == remedy }
	if !slices.ContainsFunc(s.resourceObstacles[namespace], isSame) {
		reason := Reason{State: state, Object: cause, Text: text, Remedy: remedy}
		s.resourceObstacles[namespace] = append(s.resourceObstacles[namespace], reason)
	}
}

const keepSidecars = "Keep the sidecars."

func (s *survey) checkNamespace(name string, view *mesh.View) {
	if s.current.Mesh().Multicluster() || view.MissingClusters != nil {
		s.addObstacle(name, Blocked, cmp.Or(view.MissingClusters, &result.Cause{}).Object,
			"The mesh has several clusters, and mesh-audit does not plan a migration across clusters.", keepSidecars)
	}
	var machines []*snapshot.Meta
	for i := range s.snap.WorkloadEntries {
		machines = append(machines, &s.snap.WorkloadEntries[i].Meta)
	}
	for i := range s.snap.WorkloadGroups {
		machines = append(machines, &s.snap.WorkloadGroups[i].Meta)
	}
	for _, m := range machines {
		if m.Namespace == name && !m.Placeholder() {
			s.addObstacle(name, Blocked, m.Ref(), "Virtual machines cannot join ambient mode.", keepSidecars)
		}
	}
	for _, p := range s.policies {
		if (p.Namespace == name || p.meshWide) && snapshot.HasVariable(toJSON(p.Spec)) {
			s.addObstacle(name, Blocked, p.Ref(), "This policy has a variable whose value is not in the input, so it cannot be copied or verified.",
				"Plan from the cluster or a snapshot.")
		}
		if p.Namespace == name && p.needsEnvoy && !p.meshWide && !s.selectsPod(p) && !view.Whole {
			s.addObstacle(name, NeedsDecision, p.Ref(), "This HTTP policy selects no workload in the input, so it gets no copy at a waypoint.",
				"Add the workload to the input, or delete the policy.")
		}
	}
}

func (s *survey) selectsPod(p *policy) bool {
	return len(p.workloads) > 0 ||
		slices.ContainsFunc(s.inNamespace[p.Namespace], func(w *workload) bool { return w.proxy.Labels.Include(p.selector) })
}

func (s *survey) checkSidecar(w *workload) {
	view := w.proxy.View
	finder := s.finders[view]
	for _, f := range finder.Filters(w.proxy) {
		s.addObstacle(w.Namespace, NeedsDecision, f.Ref(), "This EnvoyFilter patches the sidecars, and ambient mode would ignore it.",
			"Replace the EnvoyFilter, or accept its loss.")
	}
	for _, plugin := range view.Policies.WasmPlugins {
		isInScope := plugin.Namespace == w.Namespace || plugin.Namespace == view.RootNamespace
		if plugin.Kind == trafficextension.Kind && isInScope && scope.Attaches(plugin.Spec, plugin.Namespace, w.proxy) {
			s.addObstacle(w.Namespace, NeedsDecision, plugin.Ref(), "This TrafficExtension runs in the sidecars, and ztunnel would ignore it.",
				"Attach a copy to a waypoint, or accept its loss.")
		}
	}
	if strings.Contains(w.pod.Annotations["inject.istio.io/templates"], "spire") || w.pod.Labels["spiffe.io/spire-managed-identity"] != "" {
		s.addObstacle(w.Namespace, Blocked, w.ref, "The sidecar gets its certificate from SPIRE, which ztunnel does not support.", keepSidecars)
	}
	if w.pod.Placeholder() {
		s.addObstacle(w.Namespace, Blocked, result.Ref{}, "The input lacks the namespace's workloads.", "Add them, or read the cluster.")
	}
	if p := disablingMTLS(w); p != nil {
		s.addObstacle(w.Namespace, Blocked, p.Ref(), "Ambient mode cannot disable mutual TLS.", "Use the mode PERMISSIVE.")
	}
	own := finder.Scope(w.proxy)
	if own.Sidecar != nil && slices.ContainsFunc(own.Sidecar.Spec.GetIngress(), changesDelivery) {
		s.addObstacle(w.Namespace, NeedsDecision, own.Sidecar.Ref(),
			"This Sidecar terminates TLS or forwards to another address. ztunnel delivers connections unchanged, to the pod's IP address.",
			"Make the application listen on that address and port.")
	}
	if own.OutboundPolicy != nil && own.OutboundPolicy.GetMode() == networking.OutboundTrafficPolicy_REGISTRY_ONLY {
		cause := view.SettingSource(s.snap, "outboundTrafficPolicy.mode")
		if own.Sidecar != nil && own.Sidecar.Spec.GetOutboundTrafficPolicy() != nil {
			cause = own.Sidecar.Ref()
		}
		s.addObstacle(w.Namespace, NeedsDecision, cause, "ztunnel does not enforce REGISTRY_ONLY, so the workloads could reach any host.",
			"Restrict egress with a NetworkPolicy, or accept open egress.")
	}
}

func changesDelivery(listener *networking.IstioIngressListener) bool {
	port := fmt.Sprint(":", listener.GetPort().GetNumber())
	return listener.GetTls() != nil || !slices.Contains([]string{"", port, "0.0.0.0" + port, "[::]" + port}, listener.GetDefaultEndpoint())
}

// disablingMTLS returns the PeerAuthentication that disables mutual TLS for a workload or one of its ports, or nil.
func disablingMTLS(w *workload) *snapshot.Meta {
	view := w.proxy.View
	for _, p := range view.PeerAuthentications(w.Namespace, w.proxy.Labels) {
		modes := map[uint32]*security.PeerAuthentication_MutualTLS{0: p.Spec.GetMtls()}
		maps.Copy(modes, p.Spec.GetPortLevelMtls())
		for port, mode := range modes {
			disables := mode.GetMode() == security.PeerAuthentication_MutualTLS_DISABLE
			if disables && view.MTLSMode(w.Namespace, w.proxy.Labels, int(port)) == mesh.MTLSDisable {
				return &p.Meta
			}
		}
	}
	return nil
}

func (s *survey) checkServer(w *workload) {
	for _, svc := range w.services {
		if p := w.envoyPolicy(svc); p != nil && svc.obstacle != "" {
			s.addObstacle(w.Namespace, Blocked, p.Ref(),
				fmt.Sprintf("A waypoint cannot enforce this HTTP policy, because Service %s %s.", svc, svc.obstacle),
				"Serve HTTP only through Services that have a cluster IP and the same policies for all their pods.")
		}
	}
	losesHeaders := func(r *security.JWTRule) bool {
		return !r.GetForwardOriginalToken() && (r.GetOutputPayloadToHeader() != "" || len(r.GetOutputClaimToHeaders()) > 0)
	}
	for _, p := range w.policies {
		authentication, _ := p.Spec.(*security.RequestAuthentication)
		if w.group != nil && slices.ContainsFunc(authentication.GetJwtRules(), losesHeaders) {
			s.addObstacle(w.Namespace, NeedsDecision, p.Ref(), "Until the servers move, their sidecars get no token from the waypoint, "+
				"so the application can lose the headers with the token's claims.", "Set forwardOriginalToken during the migration.")
		}
		plugin, _ := p.Spec.(*extensions.WasmPlugin)
		if len(plugin.GetMatch()) > 0 {
			s.addObstacle(w.Namespace, Blocked, p.Ref(), "This plugin selects a sidecar's traffic by direction or port, which differ at a waypoint.",
				"Keep the sidecars, or remove spec.match.")
		} else if plugin != nil {
			s.addObstacle(w.Namespace, NeedsDecision, p.Ref(), "Plugins are not simulated, so a copy at a waypoint cannot be verified.",
				"Test the plugin at a waypoint, where it sees only inbound requests.")
		}
	}
}

// checkClients reports the routes and traffic policies that no waypoint can take over from the sidecars that are known to use them.
func (s *survey) checkClients(sidecars []*workload) {
	for _, example := range withDistinctRules(sidecars) {
		alike := filter(sidecars, func(w *workload) bool { return len(w.rules) > 0 && &w.rules[0] == &example.rules[0] })
		for i := range example.rules {
			rule := &example.rules[i]
			if !s.canMove(example, rule) && s.isUsed(rule, alike) {
				s.addLostRule(example, rule)
			}
		}
	}
}

// isUsed reports whether there is evidence that one of some workloads in a namespace depends on a rule.
func (s *survey) isUsed(rule *sidecaronly.Rule, clients []*workload) bool {
	isClient := func(r dependency.Record) bool { return !r.Weak && slices.Contains(clients, s.byClient[r.Client]) }
	if rule.Unregistered { // such a route is often meant for a gateway, so its namespace is no evidence
		return slices.ContainsFunc(s.Dependencies.Within(rule.Service.Host), isClient)
	}
	return rule.SelectsClient || rule.Object.Namespace == clients[0].Namespace ||
		slices.ContainsFunc(s.Dependencies.Clients(rule.Service.Host), isClient)
}

const addEgressWaypoint = "Add an egress waypoint for the host, which mesh-audit does not generate."

func (s *survey) addLostRule(client *workload, rule *sidecaronly.Rule) {
	add := func(state State, why, remedy string) {
		s.addObstacle(client.Namespace, state, rule.Object, "These rules for "+rule.Service.Host+" would stop applying, because "+why, remedy)
	}
	switch svc := s.byHost[rule.Service.Host]; {
	case rule.Unregistered:
		add(NeedsDecision, "no Service or ServiceEntry defines the host. ztunnel sends the requests to its address in DNS.",
			"Make the clients use the destination's name, or define the host in a ServiceEntry that uses a waypoint.")
	case rule.SelectsClient:
		add(Blocked, "they select clients such as "+client.String()+" by label or namespace, which a waypoint cannot do.",
			"Match on a header, or use the same rules for all clients.")
	case svc == nil:
		add(NeedsDecision, "ztunnel connects to external hosts directly, without routes or TLS origination.", addEgressWaypoint)
	case svc.obstacle != "":
		add(NeedsDecision, "the Service "+svc.obstacle+" and so cannot use a waypoint.", "Change the Service, or accept the loss.")
	default:
		add(Blocked, "a waypoint does not read rules from this namespace.", "Move the resource to namespace "+svc.Namespace+".")
	}
}
