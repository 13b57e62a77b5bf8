package dataplane

import (
	"cmp"
	"net/netip"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// ztunnelHop routes a connection that leaves an ambient pod. ztunnel sees only the destination address and port
// (ztunnel src/proxy/outbound.rs).
type ztunnelHop struct{}

// ZtunnelRoute is ztunnel's decision for some of the connections to one address.
type ZtunnelRoute struct {
	Service   *wds.Service   // owns the address; may be nil
	Workload  *wds.Workload  // owns the address; may be nil
	Waypoint  *mesh.Waypoint // receives the connection; may be nil
	Endpoints []calls.Endpoint

	share    float64
	backend  Backend
	groups   []replicaGroup
	topology *topology
	outcome  Outcome // final if there are no endpoints

	crossings map[netip.AddrPort]*Crossing // by the address of the gateway
	// lacksServiceName is set if ztunnel does not recognize the address as the service's, so that it cannot name it to a gateway.
	lacksServiceName bool
}

func (ztunnelHop) forward(n *Network, f *Flow) (branches []branch) {
	for _, route := range n.ztunnelRoutes(f) {
		if route.topology != nil {
			route = new(*route)
			n.setEndpoints(route, NoLocalEndpoints, route.topology.choose(f.At).endpoints...)
		}
		step := &Step{Route: route, Outcome: route.outcome}
		if route.Service != nil {
			step.Object = route.Service.Model.Ref
		}
		if len(route.groups) == 0 {
			branches = append(branches, branch{share: route.share, step: step})
		}
		if route.leadsToExternalTLS() && f.Protocol != calls.TCP && len(f.TLS) == 0 {
			step.doubt = PlaintextToTLSPort
		}
		for _, group := range route.groups {
			if route.lacksServiceName && group.endpoint.IsGateway() {
				failed := &Step{Route: route, Object: step.Object, Outcome: outcomeFor(ZtunnelInOtherNetwork)}
				branches = append(branches, branch{share: route.share * group.share, step: failed})
				continue
			}
			next := *f
			if next.Destination, next.Endpoint = group.endpoint.Address, group.endpoint; group.endpoint.Tunnel.IsValid() {
				next.Tunnel = group.endpoint.OpenTunnel(cmp.Or(f.Request.Source.Principal, f.At.Identity()))
				next.crossing = route.crossings[group.endpoint.Tunnel]
			}
			hop, flow := n.connect(next)
			if _, inCluster := n.resolveEndpoint(f.At, group.endpoint); inCluster {
				hop = endpointDNSHop{}
			}
			branches = append(branches, branch{route.share * group.share, step, hop, flow})
		}
	}
	return branches
}

func (ztunnelHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	for _, route := range n.ztunnelRoutes(f) {
		addValue(fp, route.share)
		addValue(fp, route.backend)
		addValue(fp, route.leadsToExternalTLS())
		fp.addText(string(route.outcome.Reason))
		for _, group := range route.groups {
			fp.addText(group.endpoint.Name)
			route.inspectCrossing(group.endpoint, fp)
		}
		n.inspectEndpoints(route.groups, fp)
		n.inspectNames(f, route.groups, fp)
		route.topology.inspect(fp)
	}
}

// leadsToExternalTLS reports whether the server probably expects TLS, which ztunnel never originates.
func (r *ZtunnelRoute) leadsToExternalTLS() bool {
	const httpsPort = 443
	return r.backend.Host != "" && r.Service != nil && r.Service.Model.External && len(r.Endpoints) > 0 &&
		r.Endpoints[0].Address.Port() == httpsPort
}

// ztunnelRoutes returns one route, or two if the service has a canary waypoint.
func (n *Network) ztunnelRoutes(f *Flow) []*ZtunnelRoute {
	if outcome, failed := ztunnelProblem(f.At); failed {
		return []*ZtunnelRoute{{share: 1, outcome: outcome}}
	}
	z := n.ztunnelState(f.At.view)
	if svc := z.serviceAt(f.Destination.Addr(), f.At.Namespace); svc != nil {
		key := serviceAddress{svc, f.Destination}
		if z.routes[key] == nil {
			z.routes[key] = n.serviceRoutes(z, svc, f.Destination)
		}
		return z.routes[key]
	}
	route := &ZtunnelRoute{share: 1, Workload: z.WorkloadAt(f.Destination.Addr())}
	switch w := route.Workload; {
	case w == nil:
		n.passThrough(route, f.Destination)
	case w.Waypoint != nil:
		n.useWaypoint(z, route, w.Waypoint, f.Destination)
	default:
		n.setEndpoints(route, "", workloadEndpoint(w, f.Destination))
	}
	if route.Workload != nil {
		if svc := n.Resolve(f.At, f.Request.Host, f.Request.Port).target; svc != nil && svc.Headless() {
			route.backend = Backend{Host: n.Host(svc), Port: f.Request.Port}
		}
	}
	return []*ZtunnelRoute{route}
}

// ztunnelProblem returns the outcome of every connection from or to a pod that ztunnel captures but does not know.
func ztunnelProblem(pod *Pod) (outcome Outcome, failed bool) {
	switch {
	case pod.view.Ambient == nil:
		return outcomeFor(AmbientMode), true
	case !pod.view.Selected(pod.Namespace):
		return outcomeFor(UnknownToZtunnel), true
	}
	return outcome, false
}

func (n *Network) serviceRoutes(z *ztunnelState, svc *wds.Service, to netip.AddrPort) (routes []*ZtunnelRoute) {
	if w := z.WorkloadAt(to.Addr()); w != nil || z.inOtherNetwork {
		return []*ZtunnelRoute{n.sharedAddressRoute(z, svc, w, to)}
	}
	const percent = 100
	for _, weighted := range svc.WeightedWaypoints {
		if weighted.Weight > 0 {
			route := &ZtunnelRoute{Service: svc, share: float64(weighted.Weight) / percent}
			n.useWaypoint(z, route, weighted.Destination, to)
			routes = append(routes, route)
		}
	}
	if len(routes) > 0 {
		return routes
	}
	route := &ZtunnelRoute{Service: svc, share: 1}
	switch binding := z.view.ServiceWaypoint(svc.Model); {
	case svc.Waypoint != nil:
		n.useWaypoint(z, route, svc.Waypoint, to)
	case n.WaypointOutsideInput(z.view, &binding):
		route.outcome = notModeled("waypoint " + binding.Requested.Namespace + "/" + binding.Requested.Name + " (deployed outside the input)")
	case svc.LoadBalancing.Mode == wds.Passthrough:
		n.passThrough(route, to)
	case z.hasRemoteEndpoints(svc):
		route.outcome = notModeled("an ambient east-west gateway")
	default:
		n.useService(z, route, to)
		n.classifyMissingEndpoints(z, route)
	}
	return []*ZtunnelRoute{route}
}

// sharedAddressRoute handles an address that belongs to both a workload and a service. ztunnel finds the workload first, so it skips
// the service's waypoint. It still selects among the service's endpoints, but passes the connection through if there are none.
// The same happens, without a workload, if ztunnel looks for the service in another network than that of its pods.
func (n *Network) sharedAddressRoute(z *ztunnelState, svc *wds.Service, w *wds.Workload, to netip.AddrPort) *ZtunnelRoute {
	route := &ZtunnelRoute{Service: svc, Workload: w, share: 1, lacksServiceName: true}
	endpoints, _ := serviceEndpoints(svc, to)
	switch endpoints = z.withOtherNetworks(route, svc, to, endpoints); {
	case len(endpoints) == 0 || svc.LoadBalancing.Mode == wds.Passthrough:
		n.passThrough(route, to)
	case svc.Endpoints[0].Waypoint != nil:
		n.useWaypoint(z, route, svc.Endpoints[0].Waypoint, to)
	default:
		n.useService(z, route, to)
	}
	return route
}

// useService completes a route with the endpoints of its service.
func (n *Network) useService(z *ztunnelState, route *ZtunnelRoute, to netip.AddrPort) {
	svc, failure := route.Service, NoEndpoints
	if _, defined := ztunnelTargetPort(svc.Ports, to.Port()); !defined {
		failure = NoServicePort
	}
	endpoints, locations := serviceEndpoints(svc, to)
	route.backend, route.topology = Backend{Host: svc.Hostname, Port: int(to.Port())}, n.ztunnelTopology(svc, endpoints, locations)
	n.setEndpoints(route, failure, z.withOtherNetworks(route, svc, to, endpoints)...)
}

func (n *Network) ztunnelTopology(svc *wds.Service, endpoints []calls.Endpoint, locations []wds.Location) *topology {
	return n.newTopology(svc.LoadBalancing.Tiers(), svc.LoadBalancing.Mode == wds.Strict, endpoints, locations)
}

// WaypointOutsideInput reports whether a waypoint that is not bound in the input is probably bound in the cluster: the input
// lacks its namespace, or a controller other than istiod deploys it.
func (n *Network) WaypointOutsideInput(view *mesh.View, b *mesh.WaypointBinding) bool {
	n = n.In(view.Home.RemoteName())
	key := snapshot.Key{Kind: inventory.Waypoint, Namespace: b.Requested.Namespace, Name: b.Requested.Name}
	return !view.Whole && (b.Problem == mesh.WaypointNotReady || b.Problem == mesh.WaypointNotFound && !n.Inventory().Object(key).Missing())
}

func (n *Network) passThrough(route *ZtunnelRoute, to netip.AddrPort) {
	n.setEndpoints(route, "", calls.Endpoint{Address: to})
	route.outcome = Outcome{Outcome: calls.Outcome{Fate: LeftMesh}, Reason: Passthrough}
}

// useWaypoint tunnels to the pods of a waypoint. ztunnel does not fall back to the destination if there are none.
func (n *Network) useWaypoint(z *ztunnelState, route *ZtunnelRoute, waypoint *wds.GatewayAddress, to netip.AddrPort) {
	var endpoints []calls.Endpoint
	var locations []wds.Location
	address := netip.AddrPortFrom(cmp.Or(waypoint.Address, to.Addr()), mesh.HBONEPort)
	svc := cmp.Or(z.Service(waypoint.Namespace, waypoint.Hostname), z.serviceAt(waypoint.Address, waypoint.Namespace))
	if svc != nil {
		endpoints, locations = serviceEndpoints(svc, address)
	} else if z.WorkloadAt(waypoint.Address) != nil {
		endpoints = []calls.Endpoint{{Address: address}}
	}
	for i := range endpoints {
		endpoints[i].Address, endpoints[i].Tunnel = to, endpoints[i].Address
	}
	if route.Waypoint = waypoint.Gateway; svc != nil {
		route.topology = n.ztunnelTopology(svc, endpoints, locations)
		endpoints = z.withOtherNetworks(route, svc, to, endpoints)
	}
	n.setEndpoints(route, WaypointUnavailable, endpoints...)
}

// setEndpoints completes a route. If there are no endpoints, ztunnel closes the connection for the given reason.
func (n *Network) setEndpoints(route *ZtunnelRoute, failure Reason, endpoints ...calls.Endpoint) {
	if route.Endpoints, route.groups = endpoints, n.groupReplicas(endpoints); len(endpoints) == 0 {
		route.outcome = outcomeFor(failure)
		route.outcome.Fate = Rejected
	}
}

// serviceEndpoints returns the healthy endpoints of a service port in the local network, and their locations
// (ztunnel src/state.rs, load_balance).
func serviceEndpoints(svc *wds.Service, to netip.AddrPort) (endpoints []calls.Endpoint, locations []wds.Location) {
	defaultPort, _ := ztunnelTargetPort(svc.Ports, to.Port())
	for _, w := range svc.Endpoints {
		port := defaultPort
		for _, membership := range w.Services {
			if membership.Service == svc {
				own, _ := ztunnelTargetPort(membership.Ports, to.Port())
				port = cmp.Or(own, port)
			}
		}
		if w.ApplicationTunnel != nil && to.Port() == mesh.HBONEPort { // such a waypoint's Service need not list the port
			port = mesh.HBONEPort
		}
		if port != 0 && svc.Uses(w) && (len(w.Addresses) > 0 || w.Hostname != "") {
			endpoint := workloadEndpoint(w, netip.AddrPortFrom(addressLike(w, to.Addr()), port))
			if svc.Global {
				endpoint.Message = endpointMessage(w)
			}
			endpoints = append(endpoints, endpoint)
			locations = append(locations, wds.Location{Locality: *cmp.Or(w.Locality, &wds.Locality{}), Node: w.Node})
		}
	}
	return endpoints, locations
}

func ztunnelTargetPort(ports []wds.Port, number uint16) (target uint16, defined bool) {
	for _, port := range ports {
		if port.ServicePort == uint32(number) {
			return uint16(port.TargetPort), true
		}
	}
	return 0, false
}

// addressLike returns a workload's address, preferably in the family of another address.
func addressLike(w *wds.Workload, other netip.Addr) netip.Addr {
	chosen := ExternalAddress // for a workload that has a host name
	for i, address := range w.Addresses {
		if i == 0 || address.Is4() == other.Is4() && chosen.Is4() != other.Is4() {
			chosen = address
		}
	}
	return chosen
}

func workloadEndpoint(w *wds.Workload, address netip.AddrPort) calls.Endpoint {
	endpoint := calls.Endpoint{Address: address}
	if len(w.Addresses) == 0 {
		endpoint.Name = w.Hostname
	}
	if w.HBONE {
		endpoint.Tunnel = netip.AddrPortFrom(address.Addr(), mesh.HBONEPort)
	}
	return endpoint
}

// ztunnelOutcome returns the outcome for an ambient client. ztunnel only copies bytes, so it adds no status of its own.
func ztunnelOutcome(ztunnel, server *Step, o Outcome) Outcome {
	switch {
	case o.Succeeded() && ztunnel.Outcome.Reason == Passthrough:
		o.Outcome, o.Reason = ztunnel.Outcome.Outcome, cmp.Or(o.Reason, Passthrough)
	case !o.Succeeded() && (!server.Flow.At.IsWaypoint() || o.Flag == "DPE"):
		return unproxiedOutcome(o, true)
	}
	return o
}

// notModeled returns an Unknown outcome that depends on the given subject.
func notModeled(subject string) Outcome {
	return Outcome{Outcome: calls.Outcome{Fate: Unknown, Details: subject}, Reason: NotModeled}
}
