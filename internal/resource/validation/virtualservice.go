package validation

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

func (c *checker) virtualService(at *path, s *networking.VirtualService) {
	delegate := len(s.GetHosts()) == 0
	if delegate && len(s.GetGateways())+len(s.GetTls())+len(s.GetTcp()) > 0 {
		c.refuse(at.key("hosts"), "at least one host is required when gateways, tls or tcp is set")
	}
	c.gatewayNames(at.key("gateways"), s.GetGateways(), c.madeOfRoutes())
	outside := outsideMesh(s)
	c.virtualHosts(at.key("hosts"), s, outside)
	if len(s.GetHttp())+len(s.GetTls())+len(s.GetTcp()) == 0 {
		c.refuse(at, "at least one http, tls or tcp route is required")
	}
	for i, route := range s.GetHttp() {
		c.httpRoute(at.key("http").item(i), route, delegate, outside)
	}
	for i, route := range s.GetTls() {
		c.tlsRoute(at.key("tls").item(i), route, s)
	}
	for i, route := range s.GetTcp() {
		c.tcpRoute(at.key("tcp").item(i), route)
	}
	c.exportTo(at.key("exportTo"), s.GetExportTo(), false)
}

// madeOfRoutes: the object is what istiod made of routes of the Gateway API.
func (c *checker) madeOfRoutes() bool { return c.annotations[routeSemantics] == "gateway" }

// outsideMesh: no proxy of the mesh has these routes, only gateways.
func outsideMesh(s *networking.VirtualService) bool {
	return len(s.GetGateways()) > 0 && !slices.Contains(s.GetGateways(), "mesh")
}

func (c *checker) virtualHosts(at *path, s *networking.VirtualService, outside bool) {
	bySNI := slices.ContainsFunc(s.GetTls(), func(r *networking.TLSRoute) bool {
		return slices.ContainsFunc(r.GetMatch(), func(m *networking.TLSMatchAttributes) bool { return len(m.GetSniHosts()) > 0 })
	})
	before := len(c.problems)
	for i, host := range s.GetHosts() {
		switch {
		case isAddress(host), outside && bySNI && strings.HasPrefix(host, "outbound_."):
		case !c.wildcardDomain(at.item(i), host):
		case host == "*" && !outside:
			c.refuse(at.item(i), "the host * is not allowed in a VirtualService that applies to sidecars (the mesh gateway)")
		}
	}
	if len(c.problems) > before {
		return
	}
	for i, host := range s.GetHosts() {
		for _, other := range s.GetHosts()[:i] {
			if hostname.Overlap(host, other) {
				c.refuse(at.item(i), "host %q overlaps with host %q of the same VirtualService", host, other)
				return
			}
		}
	}
}

// gatewayNames checks references to Gateways. Before 1.32 Istio looked no further
// than the first that names no namespace, and "./name" after it works there: it
// is taken, which 1.32 does not.
func (c *checker) gatewayNames(at *path, names []string, anyName bool) {
	unchecked := false
	for i, full := range names {
		namespace, name, found := strings.Cut(full, "/")
		if !found {
			c.fqdn(at.item(i), full)
			unchecked = true
			continue
		}
		if !domainLabel(namespace) && (namespace != "." || !unchecked) || name == "" || !anyName && !domainLabel(name) {
			c.refuse(at.item(i), "gateway reference %q is not of the form namespace/name", full)
		}
	}
}

func (c *checker) tlsRoute(at *path, r *networking.TLSRoute, s *networking.VirtualService) {
	if len(r.GetMatch()) == 0 {
		c.refuse(at.key("match"), "the value must not be empty")
	}
	for i, m := range r.GetMatch() {
		at := at.key("match").item(i)
		if len(m.GetSniHosts()) == 0 {
			c.refuse(at.key("sniHosts"), "the value must not be empty")
		}
		for j, host := range m.GetSniHosts() {
			c.sniHost(at.key("sniHosts").item(j), host, s)
		}
		c.addressesOrRanges(at.key("destinationSubnets"), m.GetDestinationSubnets())
		c.routePort(at.key("port"), m.GetPort())
		c.kubernetesLabels(at.key("sourceLabels"), m.GetSourceLabels())
		c.gatewayNames(at.key("gateways"), m.GetGateways(), false)
	}
	c.routeDestinations(at.key("route"), r.GetRoute())
}

func (c *checker) sniHost(at *path, host string, s *networking.VirtualService) {
	automatic := outsideMesh(s) && strings.HasPrefix(host, "outbound_.")
	switch {
	case isAddress(host):
	case !automatic && !c.wildcardDomain(at, host):
	case !slices.ContainsFunc(s.GetHosts(), func(h string) bool { return hostname.Within(host, h) }):
		c.refuse(at, "SNI host %q does not match any of the VirtualService's hosts (%s)", host, strings.Join(s.GetHosts(), ", "))
	}
}

func (c *checker) tcpRoute(at *path, r *networking.TCPRoute) {
	for i, m := range r.GetMatch() {
		at := at.key("match").item(i)
		c.addressesOrRanges(at.key("destinationSubnets"), m.GetDestinationSubnets())
		c.routePort(at.key("port"), m.GetPort())
		c.kubernetesLabels(at.key("sourceLabels"), m.GetSourceLabels())
		c.gatewayNames(at.key("gateways"), m.GetGateways(), false)
	}
	c.routeDestinations(at.key("route"), r.GetRoute())
}

func (c *checker) routePort(at *path, port uint32) {
	if port != 0 {
		c.port(at, int64(port))
	}
}

func (c *checker) routeDestinations(at *path, routes []*networking.RouteDestination) {
	if len(routes) == 0 {
		c.refuse(at, "the value must not be empty")
	}
	total := int32(0)
	for i, r := range routes {
		c.neededDestination(at.item(i).key("destination"), r.GetDestination())
		c.notNegative(at.item(i).key("weight"), r.GetWeight())
		total += r.GetWeight()
	}
	c.totalWeight(at, len(routes), total)
}

func (c *checker) totalWeight(at *path, n int, total int32) {
	if n > 1 && total == 0 {
		c.refuse(at, "the destination weights add up to 0; at least one must be positive")
	}
}

// neededDestination checks a destination that has to be there.
func (c *checker) neededDestination(at *path, d *networking.Destination) {
	switch {
	case d == nil:
		c.refuse(at, "a value is required")
	case !c.madeOfRoutes():
		c.destination(at, d)
	}
}

func (c *checker) destination(at *path, d *networking.Destination) {
	switch {
	case d == nil:
		return
	case d.GetHost() == "*":
		c.refuse(at.key("host"), "a destination host cannot be *")
	default:
		c.wildcardDomain(at.key("host"), d.GetHost())
	}
	if d.GetSubset() != "" {
		c.label(at.key("subset"), d.GetSubset())
	}
	if d.GetPort() != nil {
		c.port(at.key("port").key("number"), int64(d.GetPort().GetNumber()))
	}
}
