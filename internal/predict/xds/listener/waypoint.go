package listener

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// waypointBuilder builds a waypoint's main_internal listener.
type waypointBuilder struct {
	*inboundBuilder
	built   inboundChains
	matcher chainMatcher
	because []result.ReasonID
}

// Waypoint returns a waypoint's listeners. Their routes are inline
// (WP-6, WP-7; Istio pilot/pkg/networking/core/listener_waypoint.go).
func (b *Builder) Waypoint(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	in := &inboundBuilder{Builder: b, s: s, p: p, patches: b.patcher.For(p)}
	builtIn := b.Rec.Included(result.Reason{Rule: "WP-7", Text: "istiod adds this listener to every waypoint"})
	w := &waypointBuilder{inboundBuilder: in, matcher: newChainMatcher(b.View), because: []result.ReasonID{builtIn}}
	out := []*result.Resource{in.connectTerminate(builtIn), w.build()}
	names := []string{envoy.ConnectOriginate}
	if p.IsAmbientGateway() {
		names = []string{envoy.ForwardInnerConnect}
	}
	if p.HasDoubleHBONE() {
		names = append(names, envoy.InnerConnectOriginate, envoy.OuterConnectOriginate)
	}
	for _, name := range names {
		out = append(out, in.resource(b.originatingListener(p, filter.Inbound, name), nil, []result.ReasonID{builtIn}))
	}
	return sortedListeners(slices.Concat(out,
		in.added(networking.EnvoyFilter_SIDECAR_INBOUND), in.added(networking.EnvoyFilter_SIDECAR_OUTBOUND)))
}

// build returns main_internal, which has filter chains for each service port and two for pod addresses (WP-11).
func (w *waypointBuilder) build() *result.Resource {
	if w.p.IsAmbientGateway() {
		w.addExposedServices()
	} else {
		for _, svc := range w.s.WaypointServices() {
			w.addService(svc)
		}
		w.addWorkloads()
	}
	l := w.mainInternal(&w.built, w.matcher.inspectors(w.s.WaypointServices()))
	l.FilterChainMatcher = w.matcher.message()
	seen := map[result.ReasonID]bool{}
	return w.resource(l, w.built.origins, slices.DeleteFunc(w.because, func(id result.ReasonID) bool {
		repeated := seen[id]
		seen[id] = true
		return repeated
	}))
}

func (w *waypointBuilder) addService(svc *scope.Service) {
	w.tunnel = w.filters.WaypointLookups(w.p, svc.Service)
	w.because = append(append(w.because, svc.Because), w.filters.WaypointReasons(w.p, svc.Service)...)
	var ports []portChains
	for _, port := range svc.Ports {
		wildcardTLS := port.Protocol.IsTLS() && svc.Resolution == mesh.DynamicDNS && hostname.IsWildcard(svc.Host)
		if port.Protocol == mesh.UDP || wildcardTLS && w.View.Behaviours.HBONE.DynamicDNSForTLS && !w.View.Flags.WildcardTLSServiceEntries {
			continue
		}
		chains := portChains{Port: port}
		if !port.Protocol.IsHTTP() {
			chains.tcp = w.addServiceChain(svc.Service, port, false)
		}
		if port.Protocol.IsHTTP() || port.Protocol.IsAuto() {
			chains.http = w.addServiceChain(svc.Service, port, true)
		}
		ports = append(ports, chains)
	}
	w.matcher.addService(svc.Host, w.p.WaypointAddresses(svc.Service), ports)
}

// addServiceChain adds a filter chain and returns its name, which is also the name of its default cluster.
func (w *waypointBuilder) addServiceChain(svc *mesh.Service, port mesh.Port, http bool) string {
	name := envoy.WaypointCluster(port.Number, http, "", svc.Host)
	build := w.tcpChain
	if http {
		build = w.httpChain
	}
	filters, from := build(&inboundPort{cluster: name, port: port, service: svc, host: svc.Host})
	if w.View.SharesGlobalServices() && !w.p.IsAmbientGateway() && len(w.p.WaypointAddresses(svc)) > 0 {
		filters = slices.Insert(filters, 0, filter.DefaultDestination(svc.AddressFor(w.p), port.Number))
	}
	origin := envoy.Origin{Service: svc.Host}
	if len(from) > 0 {
		origin.By = from[0].Ref()
	}
	for _, vs := range from {
		w.because = append(w.because, w.routes.WaypointReasons(vs)...)
	}
	w.built.append(&listenerv3.FilterChain{Name: name, Filters: filters}, origin)
	return name
}

// addWorkloads adds the chains for pod addresses. They exist even if no workload uses the waypoint.
func (w *waypointBuilder) addWorkloads() {
	w.tunnel = w.filters.WaypointLookups(w.p, nil)
	w.because = append(w.because, w.filters.WaypointReasons(w.p, nil)...)
	port := &inboundPort{cluster: envoy.EncapCluster, port: mesh.Port{Name: "unknown", Protocol: mesh.TCP}}
	tcp, _ := w.tcpChain(port)
	http, _ := w.httpChain(port)
	direct := portChains{tcp: "direct-tcp", http: "direct-http"}
	w.built.append(&listenerv3.FilterChain{Name: direct.tcp, Filters: slices.Insert(tcp, 0, filter.ForwardDestination())}, envoy.Origin{})
	w.built.append(&listenerv3.FilterChain{Name: direct.http, Filters: slices.Insert(http, 0, filter.ForwardDestination())}, envoy.Origin{})
	w.matcher.addWorkloads(w.p.WaypointWorkloads(), direct)
}

func (w *waypointBuilder) httpChain(port *inboundPort) ([]*listenerv3.Filter, []*mesh.VirtualService) {
	headers := filter.HeadersOf(w.p, filter.Inbound)
	base := w.baseManager(headers, port)
	if w.p.ForwardsClientIdentity() {
		base.ForwardClientCertDetails = hcmv3.HttpConnectionManager_ALWAYS_FORWARD_ONLY
	}
	routes, from := w.routes.Waypoint(w.s, w.p, port.host, port.port.Number)
	w.inline = append(w.inline, w.routes.Contributions(routes, port.host)...)
	config := w.routeConfiguration(port, routes...) // EnvoyFilters patch only the default route
	if len(routes) == 0 {
		config = w.inlineRoutes(port)
	}
	m := w.filters.ConnectionManager(w.s, w.p, filter.ManagerOptions{
		Class: filter.Inbound, Base: base, Routes: config, Protocol: port.port.Protocol, Lookups: w.tunnel,
		StatPrefix: "inbound_" + listenerName(mesh.UnspecifiedIPv4, port.port.Number) + ";", SuppressDebugHeaders: headers.SuppressDebugHeaders,
	})
	return []*listenerv3.Filter{envoy.NetworkFilter(envoy.ConnectionManager, envoy.ToAny(m))}, from
}

func (w *waypointBuilder) tcpChain(port *inboundPort) ([]*listenerv3.Filter, []*mesh.VirtualService) {
	routes, from := w.tcpDestinations(port.host, port.port.Number)
	target := filter.TCPTarget{Cluster: port.cluster, StatPrefix: w.tcpStatPrefix(port), Port: port.port}
	return w.filters.WaypointTCP(w.s, w.p, w.tunnel, target, routes), from
}

// tcpDestinations finds the first tls route for exactly the service's host name, or otherwise the first tcp route.
// A waypoint matches neither sources nor destination subnets (WP-12).
func (w *waypointBuilder) tcpDestinations(host string, port int) ([]*networking.RouteDestination, []*mesh.VirtualService) {
	if !w.View.Behaviours.HBONE.TCPRoutes {
		return nil, nil
	}
	anonymous := &mesh.Proxy{}
	matchesTCP := func(m *networking.L4MatchAttributes) bool { return matchesMesh(m, anonymous, port) }
	matchesTLS := func(m *networking.TLSMatchAttributes) bool {
		return slices.Equal(m.GetSniHosts(), []string{host}) && matchesMesh(m, anonymous, port)
	}
	for _, vs := range w.s.WaypointRoutes(host) {
		for _, rule := range vs.Spec.GetTls() {
			if len(rule.GetMatch()) == 0 || slices.ContainsFunc(rule.GetMatch(), matchesTLS) {
				return rule.GetRoute(), []*mesh.VirtualService{vs}
			}
		}
	}
	for _, vs := range w.s.WaypointRoutes(host) {
		for _, rule := range vs.Spec.GetTcp() {
			if len(rule.GetMatch()) == 0 || slices.ContainsFunc(rule.GetMatch(), matchesTCP) {
				return rule.GetRoute(), []*mesh.VirtualService{vs}
			}
		}
	}
	return nil, nil
}
