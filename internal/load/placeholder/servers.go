package placeholder

import (
	"cmp"
	"maps"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// servers are the destinations that a comparison assumes together with its sidecars. Without them, those sidecars would
// have nothing to call, and every edit of their scope would pass.
type servers struct {
	inBoth []*backend
	inBase []*backend // the head already has a placeholder, because the change adds a route to them
	inHead []*backend // the change adds their Services
}

// unknownServers returns the Services without pods, the hosts that resources for sidecars name, and the observed hosts.
func (r revisions) unknownServers(observed []reference) (out servers) {
	base, head := r[0], r[len(r)-1]
	named := slices.Concat(base.hosts, head.hosts, observed)
	for i := range head.snap.Services {
		if svc := &head.snap.Services[i]; !svc.Placeholder() {
			named = append(named, reference{from: svc.Ref(), service: svc.Key()})
		}
	}
	protocols := map[snapshot.Key]string{}
	for _, ref := range named {
		if _, seen := protocols[ref.service]; seen || r.isAddedOrRemoved(ref.service.Namespace) {
			continue
		}
		protocols[ref.service] = ref.protocol
		before, after := base.unknownBackend(ref), head.unknownBackend(ref)
		old, current := snapshot.Find(base.snap.Services, ref.service), snapshot.Find(head.snap.Services, ref.service)
		switch {
		case old != nil && current == nil: // the change deletes it
		case old == nil && current != nil && current.Placeholder():
			if before != nil {
				out.inBase = append(out.inBase, before)
			}
		case old == nil && current != nil:
			if after != nil {
				out.inHead = append(out.inHead, after)
			}
		case before != nil && after != nil:
			out.inBoth = append(out.inBoth, before)
		}
	}
	addPorts(out.inBoth, slices.Concat(head.references, base.providerPorts(), head.providerPorts(), named))
	for _, b := range slices.Concat(out.inBoth, out.inHead) {
		if len(b.ports) == 0 {
			b.ports[unseen.AnyPort] = protocols[b.key]
		}
		if len(base.rulesFor(b)) == 0 || b.service != nil {
			b.newRules = head.rulesFor(b)
		}
	}
	return out
}

// anyServices returns a backend for each namespace that has an assumed sidecar or is imported, and whose Services are all unknown.
func (r revisions) anyServices(clients sets.Set[string]) (out []*backend) {
	ports := map[string]map[int32]string{}
	for _, imported := range slices.Concat(r[0].imports, r[1].imports) {
		namespace := imported.service.Namespace
		if ports[namespace] == nil {
			ports[namespace] = map[int32]string{}
		}
		if imported.port != 0 {
			ports[namespace][imported.port] = cmp.Or(ports[namespace][imported.port], imported.protocol)
		}
	}
	namespaces := clients.Union(sets.KeySet(ports))
	withServices := clients.Union(sets.KeySet(r[0].services)).Delete(r[0].control.root)
	if withServices.Len() == 1 { // nothing would distinguish "./*" from "*/*"
		namespaces.Insert(unseen.PeerNamespace)
	}
	for _, namespace := range sets.List(namespaces) {
		isKnown := slices.ContainsFunc(r, func(x *meshIndex) bool { return x.knowsServices(namespace) })
		if isKnown || !isName(namespace) || r.isAddedOrRemoved(namespace) {
			continue
		}
		b := &backend{key: serviceKey(namespace, unseen.AnyService), ports: map[int32]string{unseen.AnyPort: protocolHTTP}}
		maps.Copy(b.ports, ports["*"])
		maps.Copy(b.ports, ports[namespace])
		out = append(out, b)
	}
	return out
}

func (x *meshIndex) knowsServices(namespace string) bool {
	return x.in(namespace).hasWorkloads || x.hasServices(namespace)
}

// serverObjects returns the Services and endpoints of some servers. A Service that the head already has is the same in the base.
func (r revisions) serverObjects(backends []*backend) (objects []load.Object) {
	seen := map[snapshot.Key]bool{}
	for _, a := range exportsOf(r[0].index, r[len(r)-1].index).applyToServers(r[0].backendsFor(backends)) {
		for _, obj := range a.objects {
			switch o := obj.(type) {
			case *corev1.Service:
				o.Spec.ClusterIP = address("Service " + o.Namespace + "/" + o.Name)
				if inHead := snapshot.Find(r[len(r)-1].snap.Services, keyOf(o)); inHead != nil {
					inHead.Spec.DeepCopyInto(&o.Spec)
				}
			case *networkingv1.WorkloadEntry:
				o.Labels[unseen.ServerLabel] = "true"
			}
			if !seen[keyOf(obj)] {
				objects = append(objects, load.Object{Obj: obj})
			}
			seen[keyOf(obj)] = true
		}
	}
	return objects
}

// headlessSlices repeats the endpoints of headless Services as EndpointSlices, without which sidecars get no listener for them.
func headlessSlices(s *snapshot.Snapshot, servers []load.Object) (objects []load.Object) {
	for _, o := range servers {
		entry, isEndpoint := o.Obj.(*networkingv1.WorkloadEntry)
		if !isEndpoint {
			continue
		}
		svc := snapshot.Find(s.Services, serviceKey(entry.Namespace, entry.Name))
		if svc == nil || svc.Spec.ClusterIP != corev1.ClusterIPNone || inferencepool.HasSemantics(svc.Labels) {
			continue // the Service of a pool already selects the entry
		}
		slice := &discoveryv1.EndpointSlice{
			TypeMeta:    metav1.TypeMeta{APIVersion: "discovery.k8s.io/v1", Kind: "EndpointSlice"},
			ObjectMeta:  marked(svc.Namespace, svc.Name+"-unknown-pods"),
			AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{entry.Spec.GetAddress()}}},
		}
		slice.Labels[discoveryv1.LabelServiceName] = svc.Name
		for _, port := range svc.Spec.Ports {
			target := cmp.Or(port.TargetPort.IntVal, port.Port)
			slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: &port.Name, Protocol: &port.Protocol, Port: &target})
		}
		objects = append(objects, load.Object{Obj: slice})
	}
	return objects
}

// serverPolicyGaps reports the changed policies that can apply to assumed servers, unless the head already has a gap for them.
func (r revisions) serverPolicyGaps(assumed []*backend, clients sets.Set[string]) []result.Gap {
	base, head := r[0], r[1]
	backends := slices.Clone(assumed)
	for _, namespace := range sets.List(clients) { // their Services can all be route backends
		backends = append(backends, &backend{key: serviceKey(namespace, unseen.AnyService)})
		delete(head.namespaces, namespace) // its labels might not show that it is injected
	}
	backends = slices.DeleteFunc(backends, func(b *backend) bool {
		return head.isSystemNamespace(b.key.Namespace) || b.key.Namespace == unseen.PeerNamespace
	})
	identity := func(g result.Gap) [2]any { return [2]any{g.Code, inventory.KeyOf(g.Object)} }
	return effect.Unmatched(head.policyGaps(base.index, backends), head.snap.Gaps, identity)
}
