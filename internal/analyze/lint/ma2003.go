package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// Sidecars have the HTTP routes of a VirtualService on the ports of its hosts' services
// that take HTTP; where there is none, on port 80 only (RDS-4).
var virtualServicePort80Only = &Rule{
	ID: "MA2003", Name: "virtualservice-port-80-only", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			if !onlyForSidecars(vs) || len(vs.Spec.GetHttp()) == 0 {
				continue
			}
			for i, host := range vs.Spec.GetHosts() {
				if len(view.ServicesByHost(host)) == 0 && !hostname.IsWildcard(host) {
					p.routesForNobody(view, vs, i)
				}
			}
			p.routesWithoutPort(view, vs)
		}
	},
}

// onlyForSidecars reports a VirtualService that no gateway takes.
func onlyForSidecars(vs *mesh.VirtualService) bool {
	return !slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return name != "mesh" })
}

// routesForNobody tells of a host that no service has: one of the cluster cannot be
// called, and another one has routes on port 80 only.
func (p *Pass) routesForNobody(view *mesh.View, vs *mesh.VirtualService, index int) {
	host := vs.Spec.GetHosts()[index]
	f := result.Finding{Object: vs.Ref(), Field: fmt.Sprintf("spec.hosts[%d]", index)}
	switch {
	case view.OfCluster(host) && !p.holds(host):
		p.NotJudged(vs.Ref(), "host %s is not defined in the input", host)
		return
	case view.OfCluster(host):
		f.Message = fmt.Sprintf("routes for %s are never used", host)
		f.Cause = "No Service defines this host."
		if meant := view.Nearest(host); meant != "" {
			f.Cause += didYouMean(meant)
			f.Fix = []result.Fix{{Object: vs.Ref(), Field: "spec", YAML: "hosts: " + list(vs.Spec.GetHosts(), host, meant)}}
		}
		p.Report(f).missing = missingHost(host)
		return
	case inFull(view, host) != "" && !slices.Contains(vs.Spec.GetHosts(), inFull(view, host)):
		full := inFull(view, host)
		f.Message = fmt.Sprintf("istiod does not treat host %s as a short name for %s", host, full)
		f.Cause = "istiod treats a host that contains a dot as fully qualified. " +
			"The routes therefore apply only to requests for that exact name on port 80."
		f.Fix = []result.Fix{{Object: vs.Ref(), Field: "spec", YAML: "hosts: " + list(vs.Spec.GetHosts(), host, full)}}
	case p.unnamedGateway(view, vs, host) != "":
		gateway := p.unnamedGateway(view, vs, host)
		f.Field = "spec.gateways"
		f.Message = fmt.Sprintf("routes for %s are not bound to Gateway %s", host, gateway)
		f.Cause = "Without spec.gateways, the routes apply only to sidecars. The Gateway serves this host but has no routes for it."
		f.Fix = []result.Fix{{Object: vs.Ref(), Field: "spec", YAML: yamltext.Sprintf("gateways: [%s]", gateway)}}
	default:
		port := portAskedFor(vs)
		if port == 0 {
			return
		}
		f.Field = "spec.http"
		f.Message = fmt.Sprintf("routes for port %d are never used", port)
		f.Cause = fmt.Sprintf("No Service or ServiceEntry defines %s, so istiod creates routes for this host only on port 80.", host)
	}
	p.Report(f)
}

// unnamedGateway is a Gateway with a server for a host that no service has, and nothing that routes its calls,
// where a VirtualService with the host names none; empty: there is none. That it takes all hosts tells nothing.
func (p *Pass) unnamedGateway(view *mesh.View, vs *mesh.VirtualService, host string) string {
	if len(vs.Spec.GetGateways()) > 0 || slices.ContainsFunc(view.VirtualServices, func(other *mesh.VirtualService) bool {
		return !onlyForSidecars(other) && slices.ContainsFunc(other.Spec.GetHosts(), func(h string) bool { return hostname.Overlap(h, host) })
	}) {
		return ""
	}
	for _, g := range view.Gateways {
		for _, server := range g.Spec.GetServers() {
			for _, of := range server.GetHosts() {
				if of = strings.ToLower(of[strings.Index(of, "/")+1:]); g.MadeOf == nil && of != "*" && hostname.Within(host, of) {
					return g.Namespace + "/" + g.Name
				}
			}
		}
	}
	return ""
}

// portAskedFor is a port other than 80 that all HTTP routes are for; 0: there is none.
func portAskedFor(vs *mesh.VirtualService) (port int) {
	for _, route := range vs.Spec.GetHttp() {
		if len(route.GetMatch()) == 0 {
			return 0
		}
		for _, m := range route.GetMatch() {
			if m.GetPort() == 0 || m.GetPort() == 80 {
				return 0
			}
			port = int(m.GetPort())
		}
	}
	return port
}

// routesWithoutPort tells of services none of whose ports takes HTTP.
func (p *Pass) routesWithoutPort(view *mesh.View, vs *mesh.VirtualService) {
	var port *mesh.Port
	var of *mesh.Service
	for _, host := range vs.Spec.GetHosts() {
		found := view.ServicesByHost(host)
		if len(found) == 0 {
			return
		}
		for _, svc := range found {
			for i := range svc.Ports {
				if protocol := svc.Ports[i].Protocol; protocol.IsHTTP() || protocol.IsAuto() {
					return
				}
				port, of = &svc.Ports[i], svc
			}
		}
	}
	if port == nil || !of.Kubernetes && leadsToPort(vs) {
		return
	}
	// What the server speaks is not known: to declare HTTP would break a database.
	p.Report(result.Finding{
		Object: vs.Ref(), Field: "spec.http",
		Message: fmt.Sprintf("HTTP routes are never used because %s has no HTTP port", of.Host),
		Cause:   fmt.Sprintf("Port %d (%q) is declared as %s.", port.Number, port.Name, port.Protocol),
	})
}

// leadsToPort reports routes that name a port: callers of port 80 may be led to one with
// TLS, which their proxies open.
func leadsToPort(vs *mesh.VirtualService) bool {
	return slices.ContainsFunc(vs.Spec.GetHttp(), func(route *networking.HTTPRoute) bool {
		return slices.ContainsFunc(route.GetRoute(), func(to *networking.HTTPRouteDestination) bool { return to.GetDestination().GetPort() != nil })
	})
}
