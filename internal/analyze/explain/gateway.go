package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/labels"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// unbound says why a gateway has no route for the host that was called: which
// VirtualServices have the host, and do not bind to a Gateway of it.
func (x *explainer) unbound(r *follow.Round) []result.Cause {
	p, host := r.Proxy, x.target.virtualHost()
	bound := x.causes.BoundGateways(p)
	if len(bound) == 0 {
		return x.noGateway(p)
	}
	out := x.idleRoutes(p, host)
	if made := x.noMatch(r); len(made) > 0 && made[0].Object.Kind != "VirtualService" {
		return append(out, made...)
	}
	most, taken := 0, (*mesh.VirtualService)(nil) // the one with the most specific host
	var attached []*mesh.VirtualService
	for _, vs := range p.View.VirtualServices {
		rank := specific(vs, host)
		if vs.MadeOf != nil || rank == 0 || x.meantAsDelegate(p.View, vs) {
			continue
		}
		names := vs.Spec.GetGateways()
		among := func(bound []string) bool {
			return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(bound, name) })
		}
		if !among(bound) {
			out = append(out, result.Cause{Object: vs.Ref(), Field: "spec.gateways", Text: routespec.WhyUnbound(p.View, names, bound)})
			continue
		}
		if taking := x.taking(r); len(taking) > 0 && !among(taking) {
			out = append(out, result.Cause{
				Object: vs.Ref(), Field: "spec.gateways",
				Text: fmt.Sprintf("the VirtualService is bound to %s, but requests for %s on this port are handled by Gateway %s",
					strings.Join(names, ", "), host, routespec.WrittenGateways(p.View, taking)),
			})
			continue
		}
		if attached = append(attached, vs); rank > most {
			most, taken = rank, vs
		}
	}
	slices.SortStableFunc(attached, func(a, b *mesh.VirtualService) int { return specific(b, host) - specific(a, host) })
	for _, vs := range attached {
		known := x.causes.TurnedAway(p, vs.Spec.GetHosts()...)
		known = slices.DeleteFunc(known, func(c result.Cause) bool { // each attached VirtualService has its own turn
			isAttached := slices.ContainsFunc(attached, func(other *mesh.VirtualService) bool { return other.Ref() == c.Object })
			return c.Word == "exportTo" && isAttached && c.Object != vs.Ref()
		})
		switch {
		case specific(vs, host) < most && len(vs.Spec.GetHttp()) == 0: // it could not have routed the request
		case specific(vs, host) < most:
			out = append(out, result.Cause{
				Object: vs.Ref(), Field: "spec.hosts", Word: "host-shadowed",
				Text: "these routes are hidden by VirtualService " + taken.Namespace + "/" + taken.Name + ", which has a more specific host",
			})
		case len(vs.Dropped) > 0:
			out = append(out, x.causes.IgnoredDelegates(vs)...)
		case len(known) > 0:
			out = append(out, x.withRejectingGateway(r, vs, known)...)
		default:
			out = append(out, unmatched(vs)...)
		}
	}
	if len(out) == 0 {
		out = slices.Concat(x.otherListeners(p, host), x.otherGateways(p, host), x.unreadRoutes(p, host))
	}
	if len(out) == 0 {
		out = append(out, result.Cause{
			Text: "no route is defined for host " + host + " (Gateways on this proxy: " + routespec.WrittenGateways(p.View, bound) + ")",
		})
	}
	return out
}

// noGateway returns the causes for a gateway pod that no Gateway configures.
func (x *explainer) noGateway(p *mesh.Proxy) []result.Cause {
	if len(p.ForeignGateways()) > 0 {
		return x.causes.Ignored(p)
	}
	return []result.Cause{{Text: "no Gateway selects " + p.Namespace + "/" + p.Name}}
}

// withRejectingGateway adds the Gateway to the causes about a VirtualService's hosts, if no server on the port accepts those hosts.
func (x *explainer) withRejectingGateway(r *follow.Round, vs *mesh.VirtualService, causes []result.Cause) []result.Cause {
	servers := slices.DeleteFunc(x.serversOn(r), func(s *scope.Server) bool {
		return !slices.Contains(vs.Spec.GetGateways(), s.GatewayName())
	})
	if len(servers) == 0 || slices.ContainsFunc(servers, func(s *scope.Server) bool { return len(s.Common(vs)) > 0 }) {
		return causes
	}
	for i := range causes {
		if c := &causes[i]; c.Object == vs.Ref() && c.Field == "spec.hosts" {
			c.Requires = servers[0].Gateway.Ref()
		}
	}
	return causes
}

// taking are the Gateways whose servers the route configuration is for that took a call.
func (x *explainer) taking(r *follow.Round) (out []string) {
	if routes, merged := r.Branch.At(calls.Routes), x.causes.Gateways(r.Proxy); routes != nil {
		for _, s := range merged.RouteServers(routes.Name) {
			out = append(out, s.GatewayName())
		}
	}
	return out
}

// specific ranks the host of a VirtualService that stands for a name: exact ones before
// wildcards, and those by length. 0: it has none.
func specific(vs *mesh.VirtualService, name string) (rank int) {
	for _, h := range vs.Spec.GetHosts() {
		switch {
		case !cause.Covers(h, name):
		case hostname.IsWildcard(h):
			rank = max(rank, len(h))
		default:
			rank = 1 << 16
		}
	}
	return rank
}

// idleRoutes are the routes of the Gateway API for a host that istiod makes nothing
// of for the Gateways of a proxy, with what refuses them.
func (x *explainer) idleRoutes(p *mesh.Proxy, host string) (out []result.Cause) {
	var gateways []result.Ref
	for _, g := range p.View.Gateways {
		if g.MadeOf != nil && slices.Contains(x.causes.BoundGateways(p), g.Namespace+"/"+g.Name) {
			gateways = append(gateways, g.Ref())
		}
	}
	for _, idle := range x.mesh.Idle {
		names, isRoute := x.hostnames(idle.Object)
		covered := slices.ContainsFunc(names, func(h gw.Hostname) bool { return cause.Covers(string(h), host) })
		if covered && idle.Field == "" && idle.By.IsZero() { // the whole route is dropped
			out = append(out, result.Cause{Object: idle.Object, Text: idle.Text})
			continue
		}
		if !isRoute || x.target.gRPC() != (idle.Object.Kind == "GRPCRoute") && idle.Object.Kind != "HTTPRoute" || !slices.Contains(gateways, idle.By) ||
			len(names) > 0 && !covered {
			continue
		}
		out = append(out, result.Cause{Object: idle.Object, Field: idle.Field, Text: idle.Text},
			result.Cause{Object: idle.By, Text: "this Gateway does not accept the route"})
	}
	return out
}

// refusedBackends says why istiod leads a route of the Gateway API to no service.
func (x *explainer) refusedBackends(r *follow.Round) (out []result.Cause) {
	object, _ := x.chainObject(r)
	if at := r.Branch.At(calls.Route); at != nil {
		object, _ = x.routeObject(r, at)
	}
	for _, idle := range x.mesh.Idle {
		if idle.Object == object && strings.Contains(idle.Field, "backendRefs") {
			out = append(out, result.Cause{Object: idle.Object, Field: idle.Field, Text: idle.Text})
		}
	}
	return out
}

// hostnames are those of an HTTPRoute, GRPCRoute or TLSRoute; empty: all.
func (x *explainer) hostnames(of result.Ref) (names []gw.Hostname, isRoute bool) {
	for i := range x.mesh.Snapshot.In(of.Cluster).Routing {
		o := &x.mesh.Snapshot.In(of.Cluster).Routing[i]
		if o.Ref() != of {
			continue
		}
		switch spec := o.Spec.(type) {
		case *gw.HTTPRouteSpec:
			return spec.Hostnames, true
		case *gw.GRPCRouteSpec:
			return spec.Hostnames, true
		case *gw.TLSRouteSpec:
			return spec.Hostnames, true
		}
	}
	return nil, false
}

// missed is the Service that seems to be for the caller, a gateway that none selects: it selects
// nothing. nil: there is none.
func (x *explainer) missed() *dataplane.Service { return x.ways.Network().IntendedService(x.pod()) }

// shut says why clients of a gateway do not get in by the port that they call.
func (x *explainer) shut(p *mesh.Proxy) (out []result.Cause) {
	if svc := x.missed(); svc != nil {
		text := "the Gateway's selector matches no pod"
		if meant := snapshot.NearLabels(p.Pod.Labels, svc.Spec.Selector); meant != nil {
			text += "; the gateway pods have the labels " + labels.FormatLabels(meant)
		}
		return []result.Cause{{Object: svc.Ref(), Field: "spec.selector", Text: text}}
	}
	for _, t := range p.Targets {
		if c := cause.NoPort(t.Service, x.target.Port); !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out
}

// notListening says why nothing listens on a port of a proxy. Of a gateway asked is
// the port that its clients call.
func (x *explainer) notListening(p *mesh.Proxy, asked, port int) []result.Cause {
	if port == 0 {
		return x.shut(p)
	}
	if hidden := x.hiddenConnectionRoutes(p, port); len(hidden) > 0 {
		return hidden
	}
	name := strconv.Itoa(port)
	out := x.causes.TurnedAway(p, "0.0.0.0_"+name, "[::]_"+name)
	if p.Kind != mesh.RouterProxy {
		return out
	}
	out = append(x.unusedTLSRoutes(p, port), out...)
	for _, t := range p.Targets {
		if t.Port.Number == port && t.TargetPort != port && asked == port {
			out = append(out, result.Cause{Object: t.Service.Ref, Field: "spec.ports", Text: fmt.Sprintf(
				"the Service forwards port %d to target port %d, so the listener uses the target port", port, t.TargetPort)})
		}
	}
	out = append(out, x.unseenService(p, asked)...)
	for _, idle := range x.mesh.Idle {
		if x.listenerPort(idle) == asked && p.Namespace == idle.Object.Namespace && p.Labels.Include(map[string]string{"gateway.networking.k8s.io/gateway-name": idle.Object.Name}) {
			out = append(out, result.Cause{Object: idle.Object, Field: idle.Field, Text: idle.Text})
		}
	}
	if bound := x.causes.BoundGateways(p); len(out) == 0 && len(bound) > 0 {
		out = append(out, result.Cause{
			Text: fmt.Sprintf("the Gateways on this proxy (%s) have no server on port %d", routespec.WrittenGateways(p.View, bound), asked),
		})
	} else if len(out) == 0 {
		out = x.noGateway(p)
	}
	return out
}

// listenerPort is the port of a Gateway API listener that istiod makes nothing of; 0:
// it is something else.
func (x *explainer) listenerPort(idle result.Idle) int {
	index := 0
	if n, _ := fmt.Sscanf(idle.Field, "spec.listeners[%d]", &index); n != 1 {
		return 0
	}
	for i := range x.mesh.Snapshot.In(idle.Object.Cluster).Routing {
		o := &x.mesh.Snapshot.In(idle.Object.Cluster).Routing[i]
		if spec, ok := o.Spec.(*gw.GatewaySpec); ok && o.Ref() == idle.Object && index < len(spec.Listeners) {
			return int(spec.Listeners[index].Port)
		}
	}
	return 0
}

// refusedBy names the Gateway's server that closed a connection, and those for the
// same host that it keeps from it.
func (x *explainer) refusedBy(e *follow.End) []result.Cause {
	r := e.Last()
	merged := x.causes.Gateways(r.Proxy)
	if merged == nil {
		return x.lastObject(r)
	}
	if hidden := x.hiddenConnectionRoutes(r.Proxy, int(r.Port())); len(hidden) > 0 && e.Path.Outcome.Reason == dataplane.NoFilterChain {
		return hidden
	}
	out := x.unusedTLSRoutes(r.Proxy, int(r.Port()))
	tls, asked := r.Call.TLS, strings.ToLower(x.target.Host)
	if len(tls) > 0 {
		asked = strings.ToLower(tls[0].ServerName)
	}
	covered := func(s *scope.Server) bool {
		return slices.ContainsFunc(s.SNIHosts(), func(h string) bool { return cause.Covers(h, asked) })
	}
	var others []string
	for _, port := range merged.Ports {
		for _, s := range port.Servers {
			switch {
			case s.Port != int(r.Port()):
			case s.Passthrough() && !s.HTTP() && len(tls) > 0 && len(x.unrouted(r.Proxy, s, asked)) > 0:
				out = append(out, x.unrouted(r.Proxy, s, asked)...)
			case covered(s):
				out = append(out, result.Cause{
					Object: s.Gateway.Ref(), Field: s.Field() + ".tls.mode", Text: "the Gateway server uses TLS mode " +
						tlsMode(s) + whyClosed(s, asked, tls),
				})
			default:
				others = append(others, s.SNIHosts()...)
			}
		}
	}
	out = append(out, x.causes.SkippedServers(r.Proxy, int(r.Port()), asked)...)
	if len(out) > 0 {
		return out
	}
	for _, c := range x.lastObject(r) {
		if len(others) > 0 {
			c.Field = "spec.servers"
			c.Text = noServerText(asked, others)
		}
		if x.causes.Unserved(r) {
			c.Word = cause.NoServer
			x.blameNamedGateway(&c, r, asked)
		}
		out = append(out, c)
	}
	return out
}

// unrouted are the VirtualServices of a server that passes TLS through, which have a host and no
// route for TLS to it.
func (x *explainer) unrouted(p *mesh.Proxy, s *scope.Server, host string) (out []result.Cause) {
	for _, vs := range p.View.VirtualServices {
		if slices.Contains(vs.Spec.GetGateways(), s.GatewayName()) && specific(vs, host) > 0 {
			out = append(out, result.Cause{
				Object: vs.Ref(), Field: vs.Field("spec.tls"),
				Text: fmt.Sprintf("no TLS route matches SNI %s on this port, and Gateway %s uses TLS passthrough", host,
					routespec.WrittenGateways(p.View, []string{s.GatewayName()})),
			})
		}
	}
	return out
}

// whyClosed says why a server that has the name does not take the connection.
func whyClosed(s *scope.Server, asked string, tls []calls.TLS) string {
	mode := s.Spec.GetTls().GetMode()
	switch {
	case len(tls) == 0:
		return ", but the client sends plaintext"
	case (mode == networking.ServerTLSSettings_MUTUAL || mode == networking.ServerTLSSettings_ISTIO_MUTUAL) && !tls[0].Certificate:
		return " and requires a client certificate"
	case s.Passthrough():
		return ", and no route matches SNI " + asked
	}
	return ""
}

// encryptedToPlain names the servers that take no TLS on the port that was called.
func (x *explainer) encryptedToPlain(r *follow.Round) (out []result.Cause) {
	for _, s := range x.serversOn(r) {
		if x.target.encrypted() && s.Spec.GetTls() == nil {
			out = append(out, result.Cause{
				Object: s.Gateway.Ref(), Field: s.Field(), Text: "the Gateway server expects plaintext HTTP, but the client sends TLS",
			})
		}
	}
	return out
}

// serversOn are those that a gateway binds to the port that was called.
func (x *explainer) serversOn(r *follow.Round) (out []*scope.Server) {
	if merged := x.causes.Gateways(r.Proxy); merged != nil {
		for _, port := range merged.Ports {
			for _, s := range port.Servers {
				if s.Port == int(r.Port()) {
					out = append(out, s)
				}
			}
		}
	}
	return out
}

// toHTTPS names the servers that redirect what comes to the port in plaintext.
func (x *explainer) toHTTPS(r *follow.Round) (out []result.Cause) {
	for _, s := range x.serversOn(r) {
		if s.Spec.GetTls().GetHttpsRedirect() && slices.ContainsFunc(s.Hosts, func(h string) bool { return cause.Covers(h[strings.IndexByte(h, '/')+1:], x.target.virtualHost()) }) {
			out = append(out, result.Cause{
				Object: s.Gateway.Ref(), Field: s.Field() + ".tls.httpsRedirect", Text: "the Gateway server redirects clients to HTTPS",
			})
		}
	}
	return out
}

// tlsMode is how a server takes TLS, in the words of the API that it was written in.
func tlsMode(s *scope.Server) string {
	switch {
	case s.Gateway.MadeOf == nil:
		return s.Spec.GetTls().GetMode().String()
	case s.Passthrough():
		return "Passthrough"
	}
	return "Terminate"
}

// unmodeledBackends returns the backends of the matched route that are not modeled.
func (x *explainer) unmodeledBackends(r *follow.Round) (out []result.Cause) {
	at := r.Branch.At(calls.Route)
	if at == nil {
		return nil
	}
	object, _ := x.routeObject(r, at)
	for i := range x.mesh.Gaps {
		if gap := &x.mesh.Gaps[i]; gap.Object == object && gap.Code == "unmodeled-backend" {
			out = append(out, result.Cause{Object: object, Field: gap.Field, Text: gap.Text})
		}
	}
	return out
}
