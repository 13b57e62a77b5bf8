package coverage

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkAmbient reports each change whose effect on ambient traffic no trace can show.
func (c *Comparison) checkAmbient() {
	base, head := c.Base.Mesh, c.Head.Mesh
	if !slices.ContainsFunc(slices.Concat(base.Views, head.Views), func(view *mesh.View) bool { return view.Ambient != nil }) {
		return
	}
	c.checkUnknownWaypoints()
	c.checkCNIPolicies()
	c.checkNodeAgents()
	c.checkZtunnelRevision()
	if base.Snapshot.Whole() {
		return
	}
	workloads := newAmbientCoverage([2]*dataplane.Network{c.Base, c.Head})
	for i := range c.edits {
		if text := workloads.missingFor(&c.edits[i]); text != "" {
			c.gaps.Block("ambient-workloads-missing", c.edits[i].Ref(),
				effect.Problem("%s.", effect.Wording(text)).
					Next("Add the workloads "+effect.ToInput+", or use --on with a cluster snapshot"))
		}
	}
}

// checkCNIPolicies reports each unevaluated network policy that may select a workload that enters or leaves
// ambient mode. The workload's traffic then uses other ports, whether or not the policy changed.
func (c *Comparison) checkCNIPolicies() {
	moved := map[string]string{} // an example workload by namespace; "" is for the whole cluster
	for _, pod := range c.Head.Pods() {
		if before := c.Base.Pod(pod.Source()); before != nil && before.Ambient != pod.Ambient && !idle.MayBeRetired(pod.Pod) {
			moved[pod.Namespace], moved[""] = workloadName(pod), workloadName(pod)
		}
	}
	for _, gap := range c.Head.Mesh.Snapshot.Gaps {
		if isPolicy, _ := snapshot.CNIPolicyKind(gap.Object.Kind); isPolicy && moved[gap.Object.Namespace] != "" {
			c.gaps.Block("ambient-cni-policy", gap.Object,
				effect.Problem("mesh-audit does not evaluate this kind of network policy.").
					Explain("The policy may block %s after the workload's data plane mode changes. Ambient mode uses TCP port 15008 instead of "+
						"the application's ports.", moved[gap.Object.Namespace]).
					Next("Check that the policy allows that port."))
		}
	}
}

// ambientCoverage describes which workloads the manifests of either side contain.
type ambientCoverage struct {
	meshes     []*mesh.Mesh
	inventory  *inventory.Inventory        // of the head
	pods       map[string][]*dataplane.Pod // by namespace
	hasApps    map[string]bool             // the namespace has pods other than gateways and waypoints
	enrolled   map[string]bool             // the namespace has the ambient label, or a service with a waypoint
	configured map[string]bool             // the namespace has a policy or route whose effect depends on the mode
	atWaypoint map[snapshot.Key]bool       // routes and DestinationRules for a service with a waypoint
	hasClients bool                        // some pod is in ambient mode

	meshWidePolicy bool // the root namespace is configured
}

func newAmbientCoverage(networks [2]*dataplane.Network) *ambientCoverage {
	c := &ambientCoverage{
		pods: map[string][]*dataplane.Pod{}, hasApps: map[string]bool{}, enrolled: map[string]bool{}, configured: map[string]bool{},
		atWaypoint: map[snapshot.Key]bool{}, inventory: networks[reach.Head].Inventory(),
	}
	for _, network := range networks {
		c.meshes = append(c.meshes, network.Mesh)
		for _, pod := range network.Pods() {
			c.pods[pod.Namespace], c.hasClients = append(c.pods[pod.Namespace], pod), c.hasClients || pod.Ambient
			c.hasApps[pod.Namespace] = c.hasApps[pod.Namespace] || !pod.IsGateway() && !pod.IsWaypoint()
		}
		for i := range network.Mesh.Snapshot.NetworkPolicies {
			c.configured[network.Mesh.Snapshot.NetworkPolicies[i].Namespace] = true
		}
		for _, view := range network.Mesh.Views {
			c.addView(view)
		}
	}
	return c
}

func (c *ambientCoverage) addView(view *mesh.View) {
	for name, ns := range view.Namespaces {
		c.enrolled[name] = c.enrolled[name] || snapshot.RequestsAmbient(ns.Labels, nil)
	}
	bound := map[string]bool{}
	for _, svc := range view.Services {
		if view.ServiceWaypoint(svc).Waypoint != nil {
			bound[svc.Host], c.enrolled[svc.Namespace] = true, true
		}
	}
	for _, policy := range view.Policies.AuthorizationPolicies {
		c.configured[policy.Namespace] = true
	}
	for i := range view.Home.Snapshot.PeerAuthentications {
		c.configured[view.Home.Snapshot.PeerAuthentications[i].Namespace] = true
	}
	c.meshWidePolicy = c.meshWidePolicy || c.configured[view.RootNamespace]
	for _, rule := range view.DestinationRules {
		if bound[view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)] {
			c.atWaypoint[keyOf(rule.Ref())] = true
		}
	}
	for _, vs := range view.VirtualServices {
		if gateways := vs.Spec.GetGateways(); len(gateways) > 0 && !slices.Contains(gateways, "mesh") {
			continue
		}
		if c.configured[vs.Namespace] = true; slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool { return bound[host] }) {
			c.atWaypoint[keyOf(vs.Ref())] = true
			for _, origin := range vs.Origins {
				c.atWaypoint[keyOf(origin.Object.Ref())] = true
			}
		}
	}
}

// lacksWorkloads reports whether an ambient namespace probably runs workloads that the manifests do not contain.
func (c *ambientCoverage) lacksWorkloads(namespace string) bool {
	return c.enrolled[namespace] && (!c.hasApps[namespace] || c.inventory.Managed(namespace))
}

// leavesMesh reports whether the head's labels for a namespace request neither ambient mode nor sidecars.
func (c *ambientCoverage) leavesMesh(namespace string) bool {
	ns := snapshot.Find(c.meshes[reach.Head].Snapshot.Namespaces, snapshot.Key{Kind: "Namespace", Name: namespace})
	return ns != nil && !snapshot.RequestsAmbient(ns.Labels, nil) && !injection.Requested(ns.Labels)
}

// missingFor describes the workloads without which a change cannot be checked, or returns "".
func (c *ambientCoverage) missingFor(in *result.Input) string {
	ref := in.Ref()
	namespace := ref.Namespace
	if ref.Kind == "Namespace" {
		namespace = ref.Name
	}
	changesPath := slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool {
		return strings.Contains(f.Path, "istio.io/dataplane-mode") || strings.Contains(f.Path, "use-waypoint") ||
			strings.Contains(f.Path, "istio-injection")
	})
	sensitive := c.configured[namespace] || c.meshWidePolicy || c.leavesMesh(namespace)
	switch {
	case c.atWaypoint[keyOf(ref)] && !c.hasClients:
		return "this change affects a waypoint, but its effect on requests cannot be checked because the input has no client in ambient mode"
	case !c.lacksWorkloads(namespace):
	case changesPath && sensitive && (ref.Kind == "Namespace" || !c.hasApps[namespace]), c.targetsMissingWorkload(ref):
		return "this change can affect ambient workloads in namespace " + namespace + " that are not in the input"
	}
	return ""
}

// targetsMissingWorkload reports whether either version of a security policy applies to nothing whose requests are traced.
func (c *ambientCoverage) targetsMissingWorkload(ref result.Ref) bool {
	return slices.ContainsFunc(c.meshes, func(m *mesh.Mesh) bool {
		if p := snapshot.Find(m.Snapshot.AuthorizationPolicies, keyOf(ref)); p != nil && ref.Kind == p.Kind {
			return !c.hasTargets(m, p.Namespace, p.Spec)
		}
		if p := snapshot.Find(m.Snapshot.RequestAuthentications, keyOf(ref)); p != nil && ref.Kind == p.Kind {
			return !c.hasTargets(m, p.Namespace, p.Spec)
		}
		p := snapshot.Find(m.Snapshot.PeerAuthentications, keyOf(ref))
		return p != nil && ref.Kind == p.Kind && !c.hasPod(p.Namespace, p.Spec.GetSelector().GetMatchLabels())
	})
}

func (c *ambientCoverage) hasPod(namespace string, selector map[string]string) bool {
	if len(selector) == 0 {
		return c.hasApps[namespace]
	}
	return slices.ContainsFunc(c.pods[namespace], func(pod *dataplane.Pod) bool { return snapshot.Selects(selector, pod.Labels) })
}

func (c *ambientCoverage) hasTargets(m *mesh.Mesh, namespace string, policy scope.Policy) bool {
	for _, target := range scope.TargetRefs(policy) {
		traced := c.hasClients
		switch target.GetKind() {
		case "Service":
			svc := snapshot.Find(m.Snapshot.Services, snapshot.Key{Kind: "Service", Namespace: namespace, Name: target.GetName()})
			traced = traced && svc != nil && c.hasPod(namespace, svc.Spec.Selector)
		case "Gateway":
			traced = slices.ContainsFunc(c.pods[namespace], func(pod *dataplane.Pod) bool {
				return pod.Labels[scope.GatewayNameLabel] == target.GetName() && (pod.IsGateway() || traced && c.servesKnownBackend(pod))
			})
		}
		if !traced {
			return false
		}
	}
	return len(scope.TargetRefs(policy)) > 0 || c.hasPod(namespace, policy.GetSelector().GetMatchLabels())
}

func (c *ambientCoverage) servesKnownBackend(waypoint *dataplane.Pod) bool {
	return slices.ContainsFunc(waypoint.Proxy().WaypointServices(), func(svc *mesh.Service) bool {
		return !svc.Kubernetes || c.hasApps[svc.Namespace]
	})
}
