package dataplane

import (
	"cmp"
	"net/netip"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// A detour continues a request as if its fault were repaired. The first two use the real TLS mode; the others assume mutual TLS.
const (
	viaSubset    = iota // the backend's cluster
	viaCluster          // the backend's cluster without a subset
	viaService          // the backend's cluster IP
	viaContainer        // the application's port, without its sidecar
	detourKinds
)

// detours returns the paths from a request's last route to its backend, or nil for a detour that does not exist.
// They use the Service's first port if the given one is missing.
func (n *Network) detours(p *Path, port int) (paths [detourKinds][]Path) {
	routers := p.routers()
	if len(routers) == 0 {
		return paths
	}
	router, host := routers[len(routers)-1], p.Backend().Host
	at := router.Flow
	n = n.at(at)
	svc := n.serviceOfHost(at.At, host)
	if svc == nil {
		return paths
	}
	if svc.Port(port) == nil {
		port = int(svc.Spec.Ports[0].Port)
	}
	if router.Envoy != nil {
		paths[viaSubset] = n.sendToCluster(at, n.clusterOf(at, Backend{host, port, p.Backend().Subset}))
		paths[viaCluster] = n.sendToCluster(at, n.clusterOf(at, Backend{host, port, ""}))
	}
	f := Flow{Call: at.Call, Request: at.Request, From: at.At}
	f.TLS, f.Tunnel, f.Source = nil, nil, netip.AddrPortFrom(at.At.Address, clientPort)
	f = f.withAutoMTLS()
	f.TLS[0].Identity = cmp.Or(f.TLS[0].Identity, at.At.Identity())
	paths[viaService] = n.trace(n.connect(*f.to(netip.AddrPortFrom(svc.ClusterIPs[0], uint16(port)))))
	if end := Worst(paths[viaService]).Last().Flow; end.At != nil && !end.At.relays() {
		paths[viaContainer] = n.trace(Container, &Flow{Call: calls.Call{Destination: end.Destination}, Request: at.Request, At: end.At})
	}
	return paths
}

// inspectDetours adds everything that the detours to a backend read.
func (n *Network) inspectDetours(f *Flow, backend Backend, fp *Fingerprint) {
	svc := n.serviceOfHost(f.At, backend.Host)
	for i := 0; svc != nil && i < len(svc.Spec.Ports); i++ {
		port := int(svc.Spec.Ports[i].Port)
		for _, subset := range []string{"", backend.Subset} {
			fp.add(n.Analyzer.Cluster(n.EnvoyFor(f), n.clusterOf(f, Backend{backend.Host, port, subset})).Digest)
		}
		n.inspectAddress(netip.AddrPortFrom(svc.ClusterIPs[0], uint16(port)), fp)
	}
}

// clusterOf names a proxy's cluster for a backend. A waypoint has other names for its own services.
func (n *Network) clusterOf(at *Flow, b Backend) string {
	if at.At.IsWaypoint() {
		for _, http := range []bool{true, false} {
			if name := envoy.WaypointCluster(b.Port, http, b.Subset, b.Host); n.Analyzer.Cluster(n.EnvoyFor(at), name).Digest != 0 {
				return name
			}
		}
	}
	return envoy.OutboundCluster(b.Port, b.Subset, b.Host)
}

// serviceOfHost returns the Service of a host if it has a cluster IP and a port, or nil.
func (n *Network) serviceOfHost(client *Pod, host string) *Service {
	for _, model := range client.view.ServicesByHost(host) {
		if svc := n.Service(model.Namespace, model.ObjectName); model.Kubernetes && svc != nil && len(svc.ClusterIPs)*len(svc.Spec.Ports) > 0 {
			return svc
		}
	}
	return nil
}

func (n *Network) sendToCluster(at *Flow, name string) []Path {
	f := *at
	f.TLS, f.Tunnel = nil, nil
	return n.trace(clusterHop{name: name}, &f)
}

// TraceBackends returns the paths from a gateway to the backends of a route. Port 0 stands for the first port of a service.
func (n *Network) TraceBackends(gateway *Pod, backends []Backend) (paths []Path) {
	for _, b := range backends {
		if services := gateway.view.ServicesByHost(b.Host); b.Port == 0 && len(services) > 0 && len(services[0].Ports) > 0 {
			b.Port = services[0].Ports[0].Number
		}
		r := &Request{Scheme: HTTP, Host: b.Host, Port: b.Port}
		paths = append(paths, n.sendToCluster(&Flow{Call: r.Call(), Request: r, At: gateway}, envoy.OutboundCluster(b.Port, b.Subset, b.Host))...)
	}
	return paths
}

// DeniedByGateway reports whether a gateway's own policy denies an external request.
func (p *Path) DeniedByGateway() bool {
	return p.Steps[0].Hop == Ingress && p.Outcome.Reason == DeniedByPolicy && p.Last().Flow.Origin == nil
}

// blockedBehindGateway reports whether a NetworkPolicy keeps a gateway from the backend of its route.
func (p *Path) blockedBehindGateway() bool {
	return p.Steps[0].Hop == Ingress && p.Outcome.Reason == BlockedByNetworkPolicy && p.Last().Flow.Origin != nil
}

// pastFilters replaces each path that ends at an injected abort, or at a gateway's denial, with the paths to its route's clusters.
// It also continues a gateway's request that a NetworkPolicy blocks.
func (n *Network) pastFilters(paths []Path) (continued []Path) {
	for i := range paths {
		p, action := &paths[i], (*routev3.RouteAction)(nil)
		if last := p.Last().Envoy; (p.Outcome.Reason == FaultInjected || p.DeniedByGateway()) && last != nil && last.At(calls.Route) != nil {
			route, _ := last.At(calls.Route).Message.(*routev3.Route)
			action = route.GetRoute()
		}
		switch weighted := action.GetWeightedClusters().GetClusters(); {
		case p.blockedBehindGateway():
			for _, rest := range n.trace(InboundCapture, p.Last().Flow) {
				rest.Steps = slices.Concat(p.Steps, rest.Steps)
				continued = append(continued, rest)
			}
		case action.GetCluster() != "":
			continued = append(continued, n.sendToCluster(p.Last().Flow, action.GetCluster())...)
		case len(weighted) == 0:
			continued = append(continued, *p)
		default:
			for _, cluster := range weighted { // istiod omits those without weight
				continued = append(continued, n.sendToCluster(p.Last().Flow, cluster.GetName())...)
			}
		}
	}
	return continued
}
