package listener

import (
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// tcpChains are what a service port that is not HTTP becomes: what
// VirtualServices' tls or tcp routes say, else one chain to the service
// (LDS-10; Istio pilot/pkg/networking/core/tls.go).
func (o *outboundBuilder) tcpChains(a addition) []*chain {
	var applying []*mesh.VirtualService
	for _, vs := range a.virtualServices {
		hasHost := slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool { return hostname.Overlap(h, a.service.Host) })
		if hasHost && !o.s.IgnoresConsumerTCPRoute(vs, a.service.Service) {
			applying = append(applying, vs)
		}
	}
	build := o.plainChains
	if a.port.Protocol.IsTLS() {
		build = o.tlsChains
	}
	dependsOnScope := len(applying)+len(a.cidrs)+len(a.service.Aliases) > 0
	if dependsOnScope || edits.NoShortcuts {
		return build(a, applying)
	}
	key := serviceChainKey{
		service: a.service.Service, port: a.port, clusterPort: a.clusterPort(), rule: filter.OutboundRule(o.s, a.service.Service, o.p),
		bySNI: a.port.Protocol.IsTLS() && o.namedBySNI(a, nil),
	}
	chains := o.listeners.serviceChains[key]
	if chains == nil {
		chains = slices.Clip(build(a, nil))
		o.listeners.serviceChains[key] = chains
	}
	return chains
}

// serviceChainKey holds all that decides the chain of a service port without routes. All scopes and endpoints share that chain.
type serviceChainKey struct {
	service     *mesh.Service
	port        mesh.Port
	clusterPort int
	rule        *networking.DestinationRule
	bySNI       bool
}

// clusterPort is the service's only port in the scope, or else the listener's.
func (a *addition) clusterPort() int {
	if len(a.service.Ports) == 1 {
		return a.service.Ports[0].Number
	}
	return a.port.Number
}

// l4match is what istiod tests of a tcp or tls match for a sidecar.
type l4match interface {
	GetGateways() []string
	GetSourceLabels() map[string]string
	GetPort() uint32
	GetSourceNamespace() string
}

func matchesMesh(m l4match, source *mesh.Proxy, port int) bool {
	return (len(m.GetGateways()) == 0 || slices.Contains(m.GetGateways(), "mesh")) &&
		source.Labels.Include(m.GetSourceLabels()) &&
		(m.GetPort() == 0 || int(m.GetPort()) == port) &&
		(m.GetSourceNamespace() == "" || m.GetSourceNamespace() == source.Namespace)
}

// tlsChains are routed by server name.
func (o *outboundBuilder) tlsChains(a addition, applying []*mesh.VirtualService) []*chain {
	cidrs := a.cidrs
	handled := map[string]bool{}
	var out []*chain
	for _, vs := range applying {
		for _, route := range vs.Spec.GetTls() {
			if len(route.GetRoute()) == 0 {
				continue
			}
			for _, match := range route.GetMatch() {
				if match == nil || !matchesMesh(match, o.p, a.port.Number) {
					continue
				}
				// istiod keeps a match's subnets for the matches that follow.
				if len(match.GetDestinationSubnets()) > 0 && a.port.Number > 0 {
					cidrs = match.GetDestinationSubnets()
				}
				runtime := strings.Join(match.GetSniHosts(), ",") + "|" + strings.Join(match.GetDestinationSubnets(), ",")
				if !handled[runtime] {
					handled[runtime] = true
					c := o.routeChain(a, vs, route.GetRoute(), cidrs)
					c.sni, c.from = match.GetSniHosts(), vs.Meta
					out = append(out, c)
				}
			}
		}
	}
	if len(out) > 0 {
		return out
	}
	c := o.serviceChain(a, cidrs)
	if !a.pod && o.namedBySNI(a, cidrs) {
		c.sni = []string{a.service.Host}
		for _, alias := range a.service.Aliases {
			c.sni = append(c.sni, alias.Host)
			c.sni = append(c.sni, o.routes.AlternativeHosts(alias.Host, 0, o.p.Domain)...)
		}
	}
	return []*chain{c}
}

// namedBySNI reports that nothing but the server name tells the service from
// others on its listener.
func (o *outboundBuilder) namedBySNI(a addition, cidrs []string) bool {
	svc := a.service
	address := svc.AddressFor(o.p)
	if strings.Contains(address, "/") {
		address = ""
	}
	if !svc.Kubernetes && o.p.IPv6 && !o.p.IPv4 && address == mesh.UnspecifiedIPv4 {
		address = mesh.UnspecifiedIPv6
	}
	wildcard := mesh.UnspecifiedIPv4
	if !o.p.IPv4 && o.p.IPv6 {
		wildcard = mesh.UnspecifiedIPv6
	}
	return len(cidrs) > 0 || address == "" || address == wildcard && a.bind.primary() == wildcard || o.View.DynamicWildcard(svc.Service)
}

// plainChains are routed by address: the first route without destination
// subnets takes all the rest.
func (o *outboundBuilder) plainChains(a addition, applying []*mesh.VirtualService) []*chain {
	var out []*chain
	covered := false
	for _, vs := range applying {
		for _, route := range vs.Spec.GetTcp() {
			if len(route.GetRoute()) == 0 {
				continue
			}
			all, subnets := o.tcpMatch(route.GetMatch(), a.port.Number)
			if all {
				c := o.routeChain(a, vs, route.GetRoute(), a.cidrs)
				c.from = vs.Meta
				return append(out, c)
			}
			if len(subnets) == 0 {
				continue
			}
			out = append(out, o.routeChain(a, vs, route.GetRoute(), subnets))
			if slices.Equal(slices.Sorted(slices.Values(subnets)), slices.Sorted(slices.Values(a.cidrs))) {
				covered = true
			}
		}
	}
	if covered {
		return out
	}
	return append(out, o.serviceChain(a, a.cidrs))
}

// tcpMatch reports that a tcp route takes every address, else the subnets that
// its matches name.
func (o *outboundBuilder) tcpMatch(matches []*networking.L4MatchAttributes, port int) (all bool, subnets []string) {
	if len(matches) == 0 {
		return true, nil
	}
	for _, match := range matches {
		if match == nil || !matchesMesh(match, o.p, port) {
			continue
		}
		if len(match.GetDestinationSubnets()) == 0 || port == 0 {
			return true, nil
		}
		subnets = append(subnets, match.GetDestinationSubnets()...)
	}
	return false, subnets
}

// routeChain leads to the destinations of a VirtualService's route.
func (o *outboundBuilder) routeChain(a addition, vs *mesh.VirtualService, routes []*networking.RouteDestination, cidrs []string) *chain {
	origin := envoy.Origin{By: vs.Ref(), Service: a.service.Host}
	return &chain{
		cidrs:  cidrs,
		origin: origin,
		key:    o.routeKey(routeSource{origin, vs.Meta.Key(), a.port.Protocol}, routes, a.port.Number),
		filters: func(o *outboundBuilder) []*listenerv3.Filter {
			return o.filters.ForTCPRoutes(o.s, o.p, filter.TCPRoutes{Class: filter.Outbound, Routes: routes, From: vs.Meta, Port: a.port})
		},
	}
}

// serviceChain leads to the service itself, by its only port if it has just one.
func (o *outboundBuilder) serviceChain(a addition, cidrs []string) *chain {
	svc := a.service
	port := a.clusterPort()
	target := filter.TCPTarget{
		Class:   filter.Outbound,
		Cluster: envoy.OutboundCluster(port, "", svc.Host),
		Port:    a.port,
	}
	if pattern := o.View.Config.GetOutboundClusterStatName(); pattern != "" {
		target.StatPrefix = cluster.StatName(pattern, svc.Service, svc.Host, "", mesh.Port{Number: port}, 0)
	}
	if o.View.DynamicWildcard(svc.Service) {
		target.Service = svc.Service
	}
	target.Rule = filter.OutboundRule(o.s, svc.Service, o.p)
	c := &chain{
		cidrs:      cidrs,
		dynamicSNI: target.Service != nil,
		service:    svc.Service,
		origin:     envoy.Origin{Service: svc.Host},
		filters:    func(o *outboundBuilder) []*listenerv3.Filter { return o.filters.ToCluster(o.p, target) },
	}
	if target.Service == nil {
		c.key = string(a.port.Protocol) + " " + target.Cluster + " " + target.StatPrefix + " " + o.ruleID(target.Rule)
	}
	return c
}
