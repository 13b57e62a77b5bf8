package lint

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ambientMesh indexes the parts of a mesh that use ambient mode. One pod stands for each workload.
type ambientMesh struct {
	pods        []*dataplane.Pod
	byNamespace map[string][]*dataplane.Pod
	byPolicy    map[result.Ref][]*dataplane.Pod // the pods for which ztunnel enforces a policy
	backends    []hboneBackend
	targets     map[*dataplane.Pod][]mesh.ServiceTarget
	waypoints   map[*mesh.Waypoint]*result.Group
	hasSidecars map[string]bool // by namespace; "" is for the whole mesh

	sharedWaypoints map[string][]*result.Group // by each namespace that they serve, other than their own
}

// hboneBackend is a service port of a workload that accepts HBONE.
type hboneBackend struct {
	service          *mesh.Service
	pod              *dataplane.Pod
	port, targetPort int
	waypoint         *result.Group // nil if the service has none
}

func (b *hboneBackend) address() netip.AddrPort {
	return netip.AddrPortFrom(b.pod.Address, uint16(b.targetPort))
}

func workloadName(pod *dataplane.Pod) string { return pod.Namespace + "/" + pod.Workload() }

func (p *Pass) indexAmbient() *ambientMesh {
	a := &ambientMesh{
		byNamespace: map[string][]*dataplane.Pod{}, byPolicy: map[result.Ref][]*dataplane.Pod{},
		waypoints: map[*mesh.Waypoint]*result.Group{}, hasSidecars: map[string]bool{}, sharedWaypoints: map[string][]*result.Group{},
		targets: map[*dataplane.Pod][]mesh.ServiceTarget{},
	}
	if !slices.ContainsFunc(p.Mesh.Views, func(view *mesh.View) bool { return view.Ambient != nil }) {
		return a
	}
	for g, proxy := range p.ofKind(result.Waypoint) {
		for _, w := range proxy.Waypoints() {
			a.waypoints[w] = g
		}
		for _, svc := range proxy.WaypointServices() {
			if svc.Namespace != g.Namespace && !slices.Contains(a.sharedWaypoints[svc.Namespace], g) {
				a.sharedWaypoints[svc.Namespace] = append(a.sharedWaypoints[svc.Namespace], g)
			}
		}
	}
	for g, proxy := range p.sidecars() {
		if !proxy.Pod.Placeholder() {
			a.hasSidecars[g.Namespace], a.hasSidecars[""] = true, true
		}
	}
	network, seen := p.Ways.Network(), map[string]bool{}
	for _, pod := range network.Pods() {
		if !pod.InMesh() || pod.IsWaypoint() || pod.Placeholder() || len(pod.IPs) == 0 || seen[workloadName(pod)] {
			continue
		}
		seen[workloadName(pod)] = true
		if a.addBackends(pod); pod.Ambient {
			a.pods, a.byNamespace[pod.Namespace] = append(a.pods, pod), append(a.byNamespace[pod.Namespace], pod)
		}
		for _, policy := range network.ZtunnelPolicies(pod) {
			if policy.Source != nil {
				a.byPolicy[policy.Source.Ref()] = append(a.byPolicy[policy.Source.Ref()], pod)
			}
		}
	}
	return a
}

func (a *ambientMesh) addBackends(pod *dataplane.Pod) {
	view := pod.Proxy().View
	if view.Ambient == nil {
		return
	}
	workload := wds.Of(view).WorkloadOf(pod.Pod)
	if workload == nil || !workload.HBONE {
		return
	}
	for _, membership := range workload.Services {
		b := hboneBackend{service: membership.Service.Model, pod: pod}
		if len(membership.Service.Addresses) > 0 { // clients of a headless Service connect to its pods
			b.waypoint = a.waypoints[view.ServiceWaypoint(b.service).Waypoint]
		}
		for _, port := range membership.Ports {
			b.port, b.targetPort = int(port.ServicePort), int(cmp.Or(port.TargetPort, port.ServicePort))
			if declared := b.service.Port(b.port); declared != nil && declared.Protocol != mesh.UDP {
				a.backends = append(a.backends, b)
				a.targets[pod] = append(a.targets[pod], mesh.ServiceTarget{Service: b.service, Port: *declared, TargetPort: b.targetPort})
			}
		}
	}
}

// maxClientChecks limits the pairs of a client and a backend that one rule evaluates, beyond those within a namespace.
const maxClientChecks = 2_000_000

// findClient returns another ambient workload that passes a test, preferably from the backend's namespace, or nil.
func (p *Pass) findClient(b *hboneBackend, test func(client *dataplane.Pod) bool) *dataplane.Pod {
	a := p.ambient()
	others := a.pods
	if !p.unlimited {
		others = others[:min(len(others), maxClientChecks/len(a.backends))]
	}
	for _, clients := range [][]*dataplane.Pod{a.byNamespace[b.pod.Namespace], others} {
		if i := slices.IndexFunc(clients, func(client *dataplane.Pod) bool { return client != b.pod && test(client) }); i >= 0 {
			return clients[i]
		}
	}
	if len(others) < len(a.pods) {
		p.noteLimit()
	}
	return nil
}

// tunneled returns a connection from a pod through an HBONE tunnel that ends at another address.
func tunneled(from *dataplane.Pod, end netip.Addr, to netip.AddrPort) calls.Call {
	return calls.Call{
		Via: calls.Inbound, Source: netip.AddrPortFrom(from.Address, 0), Destination: to,
		Tunnel: &calls.Tunnel{Address: netip.AddrPortFrom(end, mesh.HBONEPort), Identity: from.Identity()},
	}
}
