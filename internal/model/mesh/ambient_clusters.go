package mesh

import (
	"cmp"
	"net/netip"
	"slices"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// With AMBIENT_ENABLE_MULTI_NETWORK, istiod indexes the pods, waypoints and global Services of every cluster
// (Istio pilot/pkg/serviceregistry/ambient/multicluster.go).

// AmbientGateway is an address at which a network accepts nested HBONE tunnels (AMC-4).
type AmbientGateway struct {
	*snapshot.Meta // the Gateway
	Network        string
	ClusterID      string // of the cluster that has the Gateway
	Address        string // IP address or DNS name
	Port           int    // 0 for the class istio-east-west, which always uses HBONEPort
	ServiceAccount string
}

// TunnelPort returns the port on which ztunnel connects to the gateway.
func (g *AmbientGateway) TunnelPort() int { return cmp.Or(g.Port, HBONEPort) }

// GatewayAddress returns where ztunnel connects to a gateway; see GatewayIP.
func (v *View) GatewayAddress(g *AmbientGateway) netip.AddrPort {
	return netip.AddrPortFrom(v.GatewayIP(g.Address), uint16(g.TunnelPort()))
}

// EastWestGateways returns the cluster's Gateways of the class istio-east-west, whether or not other clusters can use them.
func (v *View) EastWestGateways() (out []*snapshot.Routing) {
	for i := range v.Home.Snapshot.Routing {
		if gateway := &v.Home.Snapshot.Routing[i]; gateway.IsAmbientGateway() && v.Selected(gateway.Namespace) {
			out = append(out, gateway)
		}
	}
	return out
}

// OwnGateways returns the addresses at which other clusters see the cluster's east-west gateways. It requires ambient mode.
func (v *View) OwnGateways() []AmbientGateway { return v.gatewaysOfClass(snapshot.EastWestClass) }

// ContradictingNetwork returns the installation's global.network if the system namespace is labeled with another network.
// ztunnel and the gateways are then in one network, and the cluster's workloads in another. It is usually empty.
func (v *View) ContradictingNetwork() string {
	if !v.SharesGlobalServices() || !v.Multicluster() {
		return ""
	}
	if declared := v.Home.Snapshot.Membership().Networks[v.Revision]; declared != v.Ambient.Network {
		return declared
	}
	return ""
}

// AmbientNetwork returns the network of a cluster's ambient workloads, which is the label of its system namespace (AMC-2).
func (v *View) AmbientNetwork(cluster string) string {
	return v.In(cluster).namespaceLabels(v.Namespace)[networkLabel]
}

// indexAmbientClusters adds the other clusters to the config cluster's index.
func (v *View) indexAmbientClusters() {
	a := v.Ambient
	a.definitions = make(map[HostNamespace][]*Service, len(a.Services))
	for _, s := range a.Services {
		key := HostNamespace{s.Host, s.Namespace}
		a.definitions[key] = nil
		if v.IsGlobal(s) {
			a.definitions[key] = []*Service{s}
		}
	}
	a.Gateways = v.gatewaysOfClass(snapshot.RemoteGatewayClass)
	for _, r := range v.registries {
		if !r.remote {
			continue
		}
		remote := v.remoteAmbientView(r)
		a.Remotes = append(a.Remotes, remote)
		a.Gateways = append(a.Gateways, remote.OwnGateways()...)
		v.addRemoteServices(remote)
		if remote.Ambient.Network == a.Network {
			v.addRemoteWorkloads(remote)
		}
	}
}

// remoteAmbientView indexes a remote cluster with the config cluster's settings, GatewayClasses and WorkloadEntries.
func (v *View) remoteAmbientView(registry *View) *View {
	remote := *registry
	remote.registries = nil
	remote.Services = slices.DeleteFunc(slices.Clone(registry.Services), func(s *Service) bool { return !v.IsGlobal(s) })
	remote.Ambient = remote.newAmbientIndex(registry.Home.Snapshot)
	remote.Ambient.WorkloadEntries = v.Ambient.WorkloadEntries
	remote.indexWaypoints(registry.Home.Snapshot, v.Home.Snapshot)
	remote.indexAmbientWorkloads(registry.Home.Snapshot)
	remote.indexAmbientServices()
	return &remote
}

// addRemoteServices merges a remote cluster's global Services, unless a local service with the same name is not global (AMC-3).
func (v *View) addRemoteServices(remote *View) {
	a := v.Ambient
	for _, s := range remote.Ambient.Services {
		key := HostNamespace{s.Host, s.Namespace}
		definitions, known := a.definitions[key]
		if known && len(definitions) == 0 {
			continue
		}
		a.definitions[key] = append(definitions, s)
		binding := remote.ServiceWaypoint(s)
		if known || binding.DeclaredBy == nil {
			continue
		}
		binding.Waypoint = v.adoptWaypoint(binding.Waypoint)
		binding.Canary = v.adoptWaypoint(binding.Canary)
		a.bind(s, binding)
	}
}

// addRemoteWorkloads binds the workloads of another cluster in the same network to the local waypoints (AMC-6).
func (v *View) addRemoteWorkloads(remote *View) {
	for _, w := range remote.Ambient.waypoints {
		if workloads := remote.Ambient.workloads[w]; len(workloads) > 0 {
			local := v.adoptWaypoint(w)
			v.Ambient.workloads[local] = append(v.Ambient.workloads[local], workloads...)
		}
	}
}

// adoptWaypoint returns the waypoint that has the address of a remote one, which can be nil. istiod identifies waypoints by
// their addresses, so a local proxy can serve a remote Gateway.
func (v *View) adoptWaypoint(other *Waypoint) *Waypoint {
	a := v.Ambient
	if other == nil {
		return nil
	}
	for _, w := range slices.Concat(a.waypoints, a.adopted) {
		hasSameHost := w.Host != "" && w.Host == other.Host && w.Namespace == other.Namespace
		hasSameIP := w.Host == "" && w.IP == other.IP && w.network == other.network
		if hasSameHost || hasSameIP {
			return w
		}
	}
	a.adopted = append(a.adopted, other)
	return other
}

// gatewaysOfClass returns the network gateways that the cluster's Gateways of one class declare
// (Istio pilot/pkg/serviceregistry/ambient/networks.go).
func (v *View) gatewaysOfClass(class string) (out []AmbientGateway) {
	for _, w := range v.Ambient.waypoints {
		listener := w.networkListener()
		if string(w.spec.GatewayClassName) != class || listener == nil {
			continue
		}
		g := AmbientGateway{Meta: w.Meta, Network: w.Labels[networkLabel], ClusterID: v.Cluster, ServiceAccount: w.Name}
		if class == snapshot.RemoteGatewayClass {
			g.Port = int(listener.Port)
			g.ServiceAccount += "-" + class
		}
		g.ServiceAccount = cmp.Or(w.Annotations["gateway.istio.io/service-account"], g.ServiceAccount)
		for _, g.Address = range v.statusAddresses(w) {
			out = append(out, g)
		}
	}
	return out
}

// networkListener returns the listener through which other networks enter, or nil if the Gateway is not a network gateway.
func (w *Waypoint) networkListener() *gatewayv1.Listener {
	for i := range w.spec.Listeners {
		l := &w.spec.Listeners[i]
		terminates := l.TLS != nil && l.TLS.Mode != nil && *l.TLS.Mode == gatewayv1.TLSModeTerminate
		if l.Protocol == "HBONE" && w.Labels[networkLabel] != "" && (terminates || w.spec.GatewayClassName == snapshot.RemoteGatewayClass) {
			return l
		}
	}
	return nil
}

// statusAddresses returns all addresses in a Gateway's status. A snapshot keeps only one, but istiod copies them from the Service.
func (v *View) statusAddresses(w *Waypoint) []string {
	address := w.Host
	if address == "" {
		address = w.IP.String()
	}
	balancers := v.Home.Snapshot.Balancers[w.Namespace+"/"+snapshot.DeployedName(w.Meta)]
	if slices.Contains(balancers, address) {
		return balancers
	}
	return []string{address}
}

// IsAmbientGateway reports whether the proxy is an east-west gateway of the class istio-east-west. Its kind is WaypointProxy.
func (p *Proxy) IsAmbientGateway() bool {
	return p.Kind == WaypointProxy && p.Labels.Get(managedGatewayLabel) == eastWestController
}

// ExposedServices returns the services to which an ambient east-west gateway forwards tunnels, oldest first: the global
// Services and their waypoints (AMC-11).
func (v *View) ExposedServices() (out []*Service) {
	exposed := map[HostNamespace]bool{}
	for key, definitions := range v.Ambient.definitions {
		if len(definitions) == 0 {
			continue
		}
		exposed[key] = true
		binding := v.Ambient.bindings[key]
		for _, w := range []*Waypoint{binding.Waypoint, binding.Canary} {
			if w == nil || managedAsWaypoint(definitions[0].Selector) {
				continue
			}
			own := HostNamespace{w.Host, w.Namespace}
			_, known := v.Ambient.definitions[own]
			exposed[own] = known
		}
	}
	for _, s := range v.Services {
		if exposed[HostNamespace{s.Host, s.Namespace}] && v.Service(s.Host, s.Namespace) == s {
			out = append(out, s)
		}
	}
	return out
}
