package lint

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// probe is a sample request that the configuration is evidently meant to serve.
type probe struct {
	dataplane.Request
	group    *result.Group
	server   *scope.Server // of the gateway; nil for a request from inside the mesh
	wildcard bool          // Host is a sample of a wildcard host
	// vs and route identify the HTTP route of a gateway that the request is for. vs is nil for other requests.
	vs    *mesh.VirtualService
	route int
}

func (r *probe) url() string { return string(r.Scheme) + "://" + r.Authority() + r.Path }

// hostPattern returns the host as the configuration has it.
func (r *probe) hostPattern() string {
	if r.wildcard {
		return strings.Replace(r.Host, calls.Anything, "*", 1)
	}
	return r.Host
}

// gatewayProbes yields an external request for each host and route of each gateway.
func (p *Pass) gatewayProbes(yield func(probe) bool) {
	network := p.Ways.Network()
	for g, proxy := range p.gateways() {
		for _, port := range cmp.Or(p.merged(proxy), &scope.MergedGateway{}).Ports {
			for _, s := range port.Servers {
				base := probe{group: g, server: s, Request: dataplane.Request{
					Source: network.PodOf(proxy).Source(), Scheme: serverScheme(s), Port: int(s.Spec.GetPort().GetNumber()), Certificate: true,
				}}
				for _, entry := range network.EntryPoints(network.PodOf(proxy)) {
					if entry.TargetPort == s.Port {
						base.Port = entry.Port
					}
				}
				for _, vs := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, s.GatewayName()) {
					for _, host := range s.Common(vs) {
						base.Host, base.wildcard = strings.Replace(host, "*", calls.Anything, 1), strings.HasPrefix(host, "*")
						if !routeProbes(base, vs, yield) {
							return
						}
					}
				}
			}
		}
	}
}

func serverScheme(s *scope.Server) dataplane.Scheme {
	switch {
	case s.HTTP() && s.Protocol.IsTLS():
		return dataplane.HTTPS
	case s.HTTP():
		return dataplane.HTTP
	default:
		return dataplane.SchemeOf(s.Protocol)
	}
}

func routeProbes(r probe, vs *mesh.VirtualService, yield func(probe) bool) bool {
	if !r.Scheme.IsHTTP() {
		return yield(r)
	}
	for i, route := range vs.Spec.GetHttp() {
		r.vs, r.route, r.Path = vs, i, "/"
		if matches := route.GetMatch(); len(matches) > 0 {
			r.Path = cmp.Or(literal(matches[0].GetUri()), "/")
		}
		if !yield(r) {
			return false
		}
	}
	return true
}

// serviceProbes returns requests to each port of some services that have the same host. They pass through the services' waypoints,
// and through one sidecar for each DestinationRule that applies to the port.
func (p *Pass) serviceProbes(view *mesh.View, services ...*mesh.Service) (out []probe) {
	type servicePort struct {
		number int
		scheme dataplane.Scheme
	}
	probed := map[servicePort]bool{}
	for _, svc := range services {
		for _, port := range svc.Ports {
			key := servicePort{port.Number, dataplane.SchemeOf(port.Protocol)}
			if !probed[key] {
				probed[key] = true
				out = append(out, p.sidecarProbes(view, svc.Host, port)...)
			}
		}
		out = append(out, p.waypointProbes(view, svc)...)
	}
	return out
}

func (p *Pass) sidecarProbes(view *mesh.View, host string, port mesh.Port) (out []probe) {
	probed := map[string]bool{} // by DestinationRule
	name := envoy.OutboundCluster(port.Number, "", host)
	for s, client := range p.scopes() {
		cluster := named(s.Resources.CDS, name)
		if client.View != view || client.Kind != mesh.SidecarProxy || cluster == nil {
			continue
		}
		rule := ""
		if len(cluster.Parts) > 0 && cluster.Parts[0].Rule != nil {
			rule = *cluster.Parts[0].Rule
		}
		if probed[rule] {
			continue
		}
		probed[rule] = true
		out = append(out, probe{group: p.groups[s.ID][0], Request: dataplane.Request{
			Source: p.Ways.Network().PodOf(client).Source(), Scheme: dataplane.SchemeOf(port.Protocol),
			Host: strings.Replace(host, "*", calls.Anything, 1), Port: port.Number,
		}})
	}
	return out
}

// trace returns the paths of a probe. Its source is a pod of the mesh, so tracing cannot fail.
func (p *Pass) trace(r *probe) []follow.End {
	ends, _ := p.Ways.Trace(r.Request)
	return ends
}

// reportTraced completes a finding with the resource and the cause that explain gives for a path.
func (p *Pass) reportTraced(f result.Finding, r *probe, e *follow.End) {
	if !p.ask(p.Proxy(r.group).View) {
		return
	}
	if causes := explain.Causes(p.Ways, e); len(causes) > 0 && !causes[0].Object.IsZero() {
		f.Object, f.Field, f.Cause = causes[0].Object, causes[0].Field, strings.TrimSpace(f.Cause+" "+sentence(causes[0].Text))
		p.Report(f, r.group).general = 1
	}
}
