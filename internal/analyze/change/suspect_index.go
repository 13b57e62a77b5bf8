package change

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// suspectIndex files the IDs of the changed inputs under the hosts and pods that they can affect.
// It omits rare effects, such as a port conflict between Services. The search then tries all inputs.
type suspectIndex struct {
	views []*mesh.View // of both meshes
	roots []string     // the root namespaces

	everywhere []string
	atGateways []string                  // they affect only gateways and waypoints
	byObject   map[snapshot.Key][]string // in all clusters
	byHost     map[string][]string
	wildcards  []string // the keys of byHost that are wildcards
	byWorkload map[podName][]string
	bySelector map[string]labelindex.Index[selectingInput] // by namespace
	byClient   map[int][]string                            // see ofClient

	affectsClients bool // some clients can have suspects of their own
}

// role is a set of the ways in which a pod takes part in a request.
type role uint8

const (
	asClient role = 1 << iota
	asServer
)

// selectingInput is one version of a resource that applies to the pods of its namespace, or to all from the root namespace.
type selectingInput struct {
	id       string
	selector map[string]string
	roles    role
}

// hostKinds are the kinds that affect only the hosts that they name.
var hostKinds = []string{
	"Service", "ServiceEntry", "EndpointSlice", "Endpoints", "DestinationRule", "VirtualService",
	"HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute",
}

var keyOf = inventory.KeyOf

func namespaceKey(name string) snapshot.Key { return snapshot.Key{Kind: "Namespace", Name: name} }

// isSetting reports whether an input changes the control plane, as opposed to an ordinary object.
func isSetting(in *result.Input) bool { return in.Kind != result.InputObject || in.Text != "" }

// primaryWorkloads returns the changed copies that Flagger makes of edited workloads, with the IDs of those workloads.
func primaryWorkloads(d *result.Diff) (copies []result.Input) {
	kinds := map[string]string{}
	for i := range d.Inputs {
		kinds[d.Inputs[i].ID] = d.Inputs[i].Ref().Kind
	}
	for i := range d.Generated {
		if in := &d.Generated[i].Input; in.Ref().Kind == kinds[in.ID] {
			copies = append(copies, *in)
		}
	}
	return copies
}

func newSuspectIndex(inputs []result.Input, networks [2]*dataplane.Network) *suspectIndex {
	x := &suspectIndex{
		views: slices.Concat(networks[0].Mesh.Views, networks[1].Mesh.Views), byObject: map[snapshot.Key][]string{},
		byHost: map[string][]string{}, byWorkload: map[podName][]string{}, byClient: map[int][]string{},
		bySelector: map[string]labelindex.Index[selectingInput]{},
	}
	for _, view := range x.views {
		x.roots = distinct(append(x.roots, view.RootNamespace))
	}
	for i := range inputs {
		x.addInput(&inputs[i], networks)
	}
	for _, view := range x.views {
		x.addHosts(view)
	}
	x.addEndpoints(networks)
	x.wildcards = slices.DeleteFunc(slices.Collect(maps.Keys(x.byHost)), func(host string) bool { return !hostname.IsWildcard(host) })
	return x
}

func (x *suspectIndex) addInput(in *result.Input, networks [2]*dataplane.Network) {
	ref := in.Ref()
	x.byObject[keyOf(ref)] = append(x.byObject[keyOf(ref)], in.ID)
	isWorkload := ref.Kind == "Pod" || effect.IsWorkload(ref.Kind)
	switch {
	case isSetting(in), ref.Kind == "DaemonSet", isWorkload && slices.Contains(x.roots, ref.Namespace): // ztunnel or istiod
		x.everywhere = append(x.everywhere, in.ID)
	case isWorkload:
		name := podName{ref.Namespace, ref.Name}
		x.byWorkload[name] = append(x.byWorkload[name], in.ID)
		x.affectsClients = true
	case ref.Kind == "Namespace":
		x.affectsClients = true
	case ref.Kind == "Gateway", ref.Kind == snapshot.GatewayKind, ref.Kind == "Ingress":
		x.atGateways = append(x.atGateways, in.ID)
	case ref.Kind == "Endpoints" && len(x.views) > 0:
		x.addFor([]string{in.ID}, x.views[0].KubernetesHost(ref.Name, ref.Namespace))
	case slices.Contains(hostKinds, ref.Kind):
	default:
		selects := false
		for _, network := range networks {
			if selector, roles := selectorOf(network.Mesh.Snapshot.In(ref.Cluster), keyOf(ref)); roles != 0 {
				x.addSelecting(ref.Namespace, selectingInput{in.ID, selector, roles})
				selects = true
			}
		}
		if !selects {
			x.everywhere = append(x.everywhere, in.ID)
		}
	}
}

func (x *suspectIndex) addSelecting(namespace string, in selectingInput) {
	x.bySelector[namespace] = x.bySelector[namespace].With(in, in.selector)
	x.affectsClients = x.affectsClients || in.roles&asClient != 0
}

// selectorOf returns the labels that a pod needs for a resource to apply to it. It returns no roles for other kinds of resources.
func selectorOf(snap *snapshot.Snapshot, key snapshot.Key) (selector map[string]string, roles role) {
	if r := snapshot.Find(snap.Sidecars, key); r != nil {
		roles = asClient
		if len(r.Spec.GetIngress()) > 0 || r.Spec.GetInboundConnectionPool() != nil {
			roles |= asServer
		}
		return r.Spec.GetWorkloadSelector().GetLabels(), roles
	}
	if r := snapshot.Find(snap.AuthorizationPolicies, key); r != nil {
		return r.Spec.GetSelector().GetMatchLabels(), asServer
	}
	if r := snapshot.Find(snap.PeerAuthentications, key); r != nil {
		return r.Spec.GetSelector().GetMatchLabels(), asServer
	}
	if r := snapshot.Find(snap.RequestAuthentications, key); r != nil {
		return r.Spec.GetSelector().GetMatchLabels(), asServer
	}
	if r := snapshot.Find(snap.NetworkPolicies, key); r != nil {
		return r.Spec.PodSelector.MatchLabels, asClient | asServer
	}
	if r := snapshot.Find(snap.EnvoyFilters, key); r != nil {
		return r.Spec.GetWorkloadSelector().GetLabels(), asClient | asServer
	}
	if r := snapshot.Find(snap.WasmPlugins, key); r != nil {
		return r.Spec.GetSelector().GetMatchLabels(), asClient | asServer
	}
	if r := snapshot.Find(snap.Telemetries, key); r != nil {
		return r.Spec.GetSelector().GetMatchLabels(), asClient | asServer
	}
	return nil, 0
}

// addHosts files the services, routes and DestinationRules of a view.
func (x *suspectIndex) addHosts(view *mesh.View) {
	for _, svc := range view.Services {
		x.addObjectFor(svc.Ref, svc.Host)
		for _, alias := range svc.Aliases {
			x.addObjectFor(svc.Ref, alias.Host)
		}
	}
	for _, rule := range view.DestinationRules {
		x.addObjectFor(rule.Ref(), rule.Spec.GetHost(), view.KubernetesHost(rule.Spec.GetHost(), rule.Namespace))
	}
	for _, vs := range view.VirtualServices {
		x.addObjectFor(vs.Ref(), vs.Spec.GetHosts()...)
		for _, origin := range vs.Origins {
			x.addObjectFor(origin.Object.Ref(), vs.Spec.GetHosts()...)
		}
	}
}

// addObjectFor also files the object's Namespace, whose labels can decide whether istiod or a Gateway accepts it.
func (x *suspectIndex) addObjectFor(ref result.Ref, hosts ...string) {
	x.addFor(slices.Concat(x.byObject[keyOf(ref)], x.byObject[namespaceKey(ref.Namespace)]), hosts...)
}

func (x *suspectIndex) addFor(ids []string, hosts ...string) {
	if len(ids) == 0 {
		return
	}
	for _, host := range hosts {
		host = strings.ToLower(host)
		x.byHost[host] = distinct(append(x.byHost[host], ids...))
	}
}

// addEndpoints files workloads and EndpointSlices under the hosts of their Services. A workload without any pod can be
// an operator's resource, so it is a suspect in its whole namespace.
func (x *suspectIndex) addEndpoints(networks [2]*dataplane.Network) {
	hasPods := map[string]bool{}
	for _, network := range networks {
		for _, pod := range network.Pods() {
			ids := x.workloadsOf(pod)
			if len(ids) == 0 {
				continue
			}
			addAll(hasPods, ids)
			for _, target := range pod.Proxy().Targets {
				x.addFor(ids, target.Service.Host)
			}
		}
		for _, snap := range network.Mesh.Snapshot.Clusters() {
			for i := range snap.Slices {
				slice := &snap.Slices[i]
				if ids := x.byObject[slice.Key()]; len(ids) > 0 && len(x.views) > 0 {
					x.addFor(ids, x.views[0].KubernetesHost(slice.Service, slice.Namespace))
				}
			}
		}
	}
	for name, ids := range x.byWorkload {
		for _, id := range ids {
			if !hasPods[id] {
				x.addSelecting(name.namespace, selectingInput{id: id, roles: asClient | asServer})
			}
		}
	}
}

// workloadsOf returns the inputs that have the name of a pod or of one of its controllers.
func (x *suspectIndex) workloadsOf(pod *dataplane.Pod) (ids []string) {
	if len(x.byWorkload) == 0 || pod.Name == "" {
		return nil
	}
	_, owner := mesh.OwnerOf(pod.Pod)
	for _, name := range distinct([]string{pod.Name, pod.Owner.Name, owner, pod.Workload()}) {
		ids = append(ids, x.byWorkload[podName{pod.Namespace, name}]...)
	}
	return ids
}

func addAll(set map[string]bool, members []string) {
	for _, member := range members {
		set[member] = true
	}
}
