package listener

import (
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	inputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
)

// addExposedServices gives an ambient east-west gateway a TCP chain for each service port. It cannot see inside the inner
// tunnel, so the policies of services do not apply (AMC-11).
func (w *waypointBuilder) addExposedServices() {
	w.tunnel = w.filters.WaypointLookups(w.p, nil)
	w.because = append(w.because, w.filters.WaypointReasons(w.p, nil)...)
	for _, svc := range w.s.WaypointServices() {
		w.because = append(w.because, svc.Because)
		binding := w.View.ServiceWaypoint(svc.Service)
		waypoint := w.waypointChain(binding.Waypoint)
		var ports []portChains
		for _, port := range svc.Ports {
			if port.Protocol != mesh.UDP {
				tcp := w.addServiceChain(svc.Service, port, false)
				ports = append(ports, portChains{Port: port, tcp: tcp, waypoint: waypoint, ingressUseWaypoint: binding.Ingress})
			}
		}
		w.matcher.addService(svc.Host, w.p.WaypointAddresses(svc.Service), ports)
	}
	if len(w.built.list) == 0 { // Envoy rejects a listener without filter chains
		w.built.append(&listenerv3.FilterChain{Name: "virtualInbound-blackhole", Filters: blackHoleFilters(nil)}, envoy.Origin{})
	}
}

// waypointChain names the filter chain that leads to a waypoint, which can be nil. It is empty if no Service has the waypoint's address.
func (w *waypointBuilder) waypointChain(waypoint *mesh.Waypoint) string {
	if waypoint == nil {
		return ""
	}
	if waypoint.Host != "" {
		return envoy.WaypointCluster(mesh.HBONEPort, false, "", waypoint.Host)
	}
	if svc := w.View.WaypointService(waypoint); svc != nil {
		return envoy.WaypointCluster(mesh.HBONEPort, false, "", svc.Host)
	}
	return ""
}

// selectBySource sends a tunnel to the service's waypoint, unless the sender is a waypoint or an ingress that bypasses it (AMC-13).
func selectBySource(port portChains) *xdsmatcherv3.Matcher_OnMatch {
	bySource := map[string]*xdsmatcherv3.Matcher_OnMatch{
		filter.WaypointSource: chainAction(port.tcp), filter.IngressSource: chainAction(port.tcp),
	}
	if port.ingressUseWaypoint {
		bySource[filter.IngressSource] = chainAction(port.waypoint)
	}
	input := extension("request-source-filter-state", &inputsv3.FilterStateInput{Key: envoy.SourceState})
	return matchExactly(input, bySource, chainAction(port.waypoint))
}

// sendNestedTunnelListeners adds the listeners through which an ingress reaches other networks (AMC-9).
func (r *routerListeners) sendNestedTunnelListeners() {
	enabled := r.Rec.Included(result.Reason{
		Rule: "AMC-9", Text: "AMBIENT_ENABLE_MULTI_NETWORK_INGRESS lets the gateway open tunnels to other networks",
	})
	for _, name := range []string{envoy.InnerConnectOriginate, envoy.OuterConnectOriginate} {
		unpatched := r.originatingListener(r.p, filter.Inbound, name)
		built, origins := r.patcher.Listener(unpatched, nil, r.patcher.For(r.p), networking.EnvoyFilter_GATEWAY)
		if built != nil {
			r.send(built, origins, append([]result.ReasonID{enabled}, r.patcher.AppliedReasons()...))
		}
	}
}
