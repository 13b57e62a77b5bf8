package mesh

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"

	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// AmbientIndex has the objects from which istiod configures ztunnel and binds waypoints. It is separate from the
// registry for Envoy proxies, and ignores exportTo (Istio pilot/pkg/serviceregistry/ambient).
type AmbientIndex struct {
	Network             string                                        // the network label of istiod's namespace
	Services            []*Service                                    // one for each host and namespace, oldest first (ZT-3)
	Pods                []*snapshot.Pod                               // all that have an address and have not ended
	WorkloadEntries     []*snapshot.Config[*networking.WorkloadEntry] // Labels include spec.labels
	Slices              []*snapshot.EndpointSlice
	PeerAuthentications []*snapshot.Config[*security.PeerAuthentication] // oldest first

	// These are empty unless View.SharesGlobalServices.
	Remotes     []*View // the other clusters, each with an index of its pods, waypoints and global Services
	Gateways    []AmbientGateway
	adopted     []*Waypoint                  // the waypoints of remote Services and workloads that have no local Gateway
	definitions map[HostNamespace][]*Service // see View.GlobalDefinitions; also has an empty entry for each local service

	waypoints []*Waypoint
	gateways  map[podKey]*Waypoint // includes those that are not ready
	requested map[podKey]bool      // the Gateways that labels name
	bindings  map[HostNamespace]WaypointBinding
	services  map[*Waypoint][]*Service
	workloads map[*Waypoint][]WaypointWorkload
	derived   sync.Map
}

// WaypointWorkload is a Pod, WorkloadEntry or ServiceEntry endpoint that is bound to a waypoint.
type WaypointWorkload struct {
	*snapshot.Meta
	Addresses []netip.Addr // empty if the workload has a host name

	cluster string
}

// Derived calls build once for each key and returns its result. It is safe for concurrent use.
func (a *AmbientIndex) Derived(key any, build func() any) any {
	once, found := a.derived.Load(key)
	if !found {
		once, _ = a.derived.LoadOrStore(key, sync.OnceValue(build))
	}
	return once.(func() any)()
}

// IsAmbient reports whether ztunnel captures a pod's traffic. Istio's CNI plugin sets the annotation on running pods,
// and package complete derives it from labels (WP-16).
func IsAmbient(pod *snapshot.Pod) bool { return pod.Annotations[redirectionAnnotation] == "enabled" }

func (v *View) indexAmbient(snap *snapshot.Snapshot) {
	if !v.Flags.Ambient {
		return
	}
	v.Ambient = v.newAmbientIndex(snap)
	v.Ambient.WorkloadEntries = seen(v, snap.WorkloadEntries, notNil[networking.WorkloadEntry])
	v.Ambient.PeerAuthentications = seen(v, snap.PeerAuthentications, notNil[security.PeerAuthentication])
	v.indexWaypoints(snap, snap)
	v.indexAmbientWorkloads(snap)
	v.indexAmbientServices()
	if v.SharesGlobalServices() {
		v.indexAmbientClusters()
	}
}

func (v *View) newAmbientIndex(snap *snapshot.Snapshot) *AmbientIndex {
	a := &AmbientIndex{
		Network:  v.namespaceLabels(v.Namespace)[networkLabel],
		gateways: map[podKey]*Waypoint{}, bindings: map[HostNamespace]WaypointBinding{}, requested: map[podKey]bool{},
		services: map[*Waypoint][]*Service{}, workloads: map[*Waypoint][]WaypointWorkload{},
	}
	for i := range snap.Slices {
		if slice := &snap.Slices[i]; slice.Service != "" && slice.AddressType != "FQDN" && v.Selected(slice.Namespace) {
			a.Slices = append(a.Slices, slice)
		}
	}
	return a
}

// indexWaypoints reads the Gateways of a cluster. Their classes are those of the config cluster.
func (v *View) indexWaypoints(snap, config *snapshot.Snapshot) {
	classes := map[string]snapshot.Meta{}
	for i := range config.Routing {
		if o := &config.Routing[i]; o.Kind == "GatewayClass" {
			classes[o.Name] = o.Meta
		}
	}
	for i := range snap.Routing {
		o := &snap.Routing[i]
		if spec, ok := o.Spec.(*gatewayv1.GatewaySpec); ok && v.Selected(o.Namespace) {
			w := newWaypoint(o, spec, classes[string(spec.GatewayClassName)])
			w.network = v.Ambient.Network
			v.Ambient.gateways[podKey{o.Namespace, o.Name}] = w
			if w.ready() {
				v.Ambient.waypoints = append(v.Ambient.waypoints, w)
			}
		}
	}
}

func (v *View) indexAmbientWorkloads(snap *snapshot.Snapshot) {
	a := v.Ambient
	for i := range snap.Pods {
		pod := &snap.Pods[i]
		if !v.Selected(pod.Namespace) || pod.Phase == "Failed" {
			continue
		}
		if w := v.WaypointRunBy(&pod.Meta); w != nil {
			w.ServiceAccounts = append(w.ServiceAccounts, pod.ServiceAccount)
			slices.Sort(w.ServiceAccounts)
		}
		if pod.Phase != "Succeeded" && len(pod.IPs) > 0 {
			a.Pods = append(a.Pods, pod)
			if !pod.Idle {
				v.attachWorkload(&pod.Meta, pod.IPs...)
			}
		}
	}
	for _, entry := range a.WorkloadEntries {
		entry.Labels = joined(entry.Spec.GetLabels(), entry.Labels)
		if v.sendsWorkloadsOf(entry.Spec.GetNetwork()) {
			v.attachWorkload(&entry.Meta, entry.Spec.GetAddress())
		}
	}
}

// sendsWorkloadsOf reports whether istiod sends the workloads that declare a network one by one (AMC-5).
func (v *View) sendsWorkloadsOf(network string) bool {
	return network == "" || network == v.Ambient.Network || !v.SharesGlobalServices()
}

func (v *View) attachWorkload(object *snapshot.Meta, addresses ...string) {
	b := v.WorkloadWaypoint(object)
	v.Ambient.requested[podKey{b.Requested.Namespace, b.Requested.Name}] = true
	w := b.Waypoint
	if w == nil || managedAsWaypoint(object.Labels) {
		return
	}
	workload := WaypointWorkload{Meta: object, cluster: v.Cluster}
	for _, address := range addresses {
		if ip, err := netip.ParseAddr(address); err == nil {
			workload.Addresses = append(workload.Addresses, ip)
		}
	}
	v.Ambient.workloads[w] = append(v.Ambient.workloads[w], workload)
}

func (v *View) indexAmbientServices() {
	a := v.Ambient
	chosen := make(map[HostNamespace]*Service, len(v.Services))
	for _, s := range v.Services {
		key := HostNamespace{s.Host, s.Namespace}
		if s.Entry != nil && !v.Behaviours.Ambient.ServiceCIDRs && slices.ContainsFunc(s.Entry.Spec.GetAddresses(), isRange) {
			continue
		}
		if s.Kubernetes && s.Cluster != v.Cluster && v.SharesGlobalServices() {
			continue // see addRemoteServices
		}
		if s.Resolution != Alias && s.Visibility != Hidden && (chosen[key] == nil || s.Kubernetes) {
			chosen[key] = s
		}
	}
	attached := map[*snapshot.ServiceEntry]bool{}
	for _, s := range v.Services {
		key := HostNamespace{s.Host, s.Namespace}
		if chosen[key] != s {
			continue
		}
		a.Services = append(a.Services, s)
		if b := v.bindService(s, s.Object()); b.DeclaredBy != nil {
			a.requested[podKey{b.Requested.Namespace, b.Requested.Name}] = true
			a.bind(s, b)
		}
		if s.Entry == nil || attached[s.Entry] {
			continue
		}
		attached[s.Entry] = true
		network := ""
		for _, endpoint := range s.Entry.Spec.GetEndpoints() {
			network = cmp.Or(endpoint.GetNetwork(), network) // istiod carries a network over to the following endpoints
			if !v.sendsWorkloadsOf(network) {
				continue
			}
			object := s.Entry.Meta
			object.Labels = endpoint.GetLabels()
			v.attachWorkload(&object, endpoint.GetAddress())
		}
	}
}

func (a *AmbientIndex) bind(s *Service, b WaypointBinding) {
	a.bindings[HostNamespace{s.Host, s.Namespace}] = b
	for _, w := range []*Waypoint{b.Waypoint, b.Canary} {
		if w != nil && !managedAsWaypoint(s.Selector) {
			a.services[w] = append(a.services[w], s)
		}
	}
}

func isRange(address string) bool {
	prefix, err := netip.ParsePrefix(address)
	return err == nil && !prefix.IsSingleIP()
}

// Object returns the metadata of the Service or ServiceEntry that defines s.
func (s *Service) Object() *snapshot.Meta {
	if s.Entry != nil {
		return &s.Entry.Meta
	}
	return &snapshot.Meta{
		Kind: s.Ref.Kind, Namespace: s.Namespace, Name: s.ObjectName, Source: s.Ref.Source, Cluster: s.Ref.Cluster,
		Labels: s.Labels, Annotations: s.Annotations, Created: s.Created,
	}
}

// Waypoints returns the Gateways, of any class, that have an address. It is empty without ambient mode.
func (v *View) Waypoints() []*Waypoint {
	if v.Ambient == nil {
		return nil
	}
	return v.Ambient.waypoints
}

// WaypointService returns the service at a waypoint's address, or nil.
func (v *View) WaypointService(w *Waypoint) *Service {
	if w.Host != "" {
		return v.Service(w.Host, w.Namespace)
	}
	isInOwnCluster := func(definition *Service) bool { return definition.Ref.Cluster == w.Cluster && w.addresses(definition) }
	hasAddress := func(s *Service) bool {
		if v.SharesGlobalServices() && w.Cluster != v.Home.RemoteName() { // only a global Service has the addresses of other clusters (AMC-3)
			return slices.ContainsFunc(v.GlobalDefinitions(s), isInOwnCluster)
		}
		return w.addresses(s)
	}
	if i := slices.IndexFunc(v.Services, hasAddress); i >= 0 {
		return v.Services[i]
	}
	return nil
}

// addresses reports whether the waypoint's address is that of the service.
func (w *Waypoint) addresses(s *Service) bool {
	if w.Host != "" {
		return w.Host == s.Host && w.Namespace == s.Namespace
	}
	ip := w.IP.String()
	return slices.Contains(s.VIPs, ip) || s.AutoV4 == ip || s.AutoV6 == ip
}

// Waypoints returns the Gateways whose address leads to a waypoint proxy (WP-5).
func (p *Proxy) Waypoints() (out []*Waypoint) {
	if p.Kind != WaypointProxy || p.IsAmbientGateway() {
		return nil
	}
	candidates := p.View.Waypoints()
	if p.View.SharesGlobalServices() {
		candidates = slices.Concat(candidates, p.View.Ambient.adopted)
	}
	for _, w := range candidates {
		reachable := w.Host != "" || p.Network == w.network
		if reachable && slices.ContainsFunc(p.Targets, func(t ServiceTarget) bool { return w.addresses(t.Service) }) {
			out = append(out, w)
		}
	}
	return out
}

// WaypointServices returns the services that a waypoint proxy handles, oldest first. Of several with one host name,
// istiod picks one at random; this returns the oldest (Istio pilot/pkg/networking/core/waypoint.go).
func (p *Proxy) WaypointServices() (out []*Service) {
	hosts := map[string]bool{}
	for _, w := range p.Waypoints() {
		for _, bound := range p.View.Ambient.services[w] {
			if s := p.View.Service(bound.Host, bound.Namespace); !hosts[s.Host] && (s.Resolution != DynamicDNS || s.External) {
				hosts[s.Host] = true
				out = append(out, s)
			}
		}
	}
	slices.SortFunc(out, func(a, b *Service) int { return cmp.Compare(a.Index, b.Index) })
	return out
}

// WaypointWorkloads returns the workloads that a waypoint proxy handles, oldest first.
func (p *Proxy) WaypointWorkloads() (out []WaypointWorkload) {
	for _, w := range p.Waypoints() {
		out = append(out, p.View.Ambient.workloads[w]...)
	}
	slices.SortStableFunc(out, func(a, b WaypointWorkload) int {
		if a.Created != b.Created {
			return cmp.Compare(a.Created, b.Created)
		}
		return cmp.Compare(a.id(), b.id())
	})
	return slices.CompactFunc(out, func(a, b WaypointWorkload) bool { return a.id() == b.id() })
}

// id sorts like the workload's resource name. The endpoints of a ServiceEntry differ by address.
func (w WaypointWorkload) id() string {
	id := w.cluster + "/" + w.Kind + "/" + w.Namespace + "/" + w.Name
	if w.Kind == "ServiceEntry" && len(w.Addresses) > 0 {
		id += "/" + w.Addresses[0].String()
	}
	return id
}

// DiscoversWorkloads reports whether an Envoy proxy receives all workloads, for the peer metadata in its metrics (AMB-20).
func (p *Proxy) DiscoversWorkloads() bool { return p.metadataDiscovery && p.View.Ambient != nil }

// usesMetadataDiscovery follows the agent (Istio pkg/bootstrap/config.go). The subscription needs delta xDS.
func usesMetadataDiscovery(p *Proxy, env map[string]string) bool {
	if p.Kind == WaypointProxy || p.Kind == ZtunnelProxy {
		return p.Kind == WaypointProxy
	}
	if delta, set := firstValue("ISTIO_DELTA_XDS", env, p.Config.GetProxyMetadata()); set && sameValue(delta, "false") {
		return false
	}
	if value, set := firstValue("PEER_METADATA_DISCOVERY", env, p.Config.GetProxyMetadata()); set {
		return isTrue(value)
	}
	return p.View.Behaviours.Ambient.MetadataDiscoveryWithHBONE && p.Metadata.IsTrue("ENABLE_HBONE")
}
