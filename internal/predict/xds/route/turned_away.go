package route

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// tellHosts tells which services and VirtualService hosts have no virtual host
// in the routes of a port, and why.
func (b *Builder) tellHosts(x *listenerIndex, ps *portServices) {
	if !b.Rec.Explains() {
		return
	}
	b.tellProtocols(ps)
	b.tellOtherListeners(x, ps)
	if ps.port == 80 {
		return
	}
	for _, vs := range x.VirtualServices {
		if b.cannotExplain(vs) || b.matches(ps, vs) {
			continue
		}
		for _, host := range vs.Spec.GetHosts() {
			b.Rec.Excluded(b.hostKey(host), result.Reason{
				Rule: "RDS-4", Word: "unknown-host-port-80", Object: vs.Ref(), Field: vs.Field("spec.hosts"),
				Text: ps.routes() + " omit this VirtualService, because no service on that port matches the VirtualService's hosts. If a host " +
					"matches no service, istiod creates its routes only on port 80",
			})
		}
	}
}

// cannotExplain reports whether only exclusions are wanted, and a VirtualService has no bearing on their subjects.
func (b *Builder) cannotExplain(vs *mesh.VirtualService) bool {
	return b.ExclusionsOnly && !slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool {
		return strings.HasPrefix(host, "*") || b.Rec.ExplainsSubject(b.hostKey(host))
	})
}

// routes names the route configuration in a text.
func (ps *portServices) routes() string {
	if ps.port == 0 {
		return "the routes for all ports"
	}
	return "the routes of port " + strconv.Itoa(ps.port)
}

// tellProtocols tells which services have the port for something else than HTTP.
func (b *Builder) tellProtocols(ps *portServices) {
	for _, svc := range ps.list {
		if svc.Resolution == mesh.Alias || !b.Rec.ExplainsSubject(b.hostKey(svc.Host)) {
			continue
		}
		for _, port := range ps.ports(svc) {
			if port.Protocol.IsHTTP() || port.Protocol.IsAuto() {
				continue
			}
			word := "protocol-tcp"
			if !port.Protocol.IsTCP() {
				word = "protocol-" + strings.ToLower(string(port.Protocol))
			}
			b.Rec.Excluded(b.hostKey(svc.Host), result.Reason{
				Rule: "RDS-5", Word: word, Object: svc.Ref, Field: "spec.ports",
				Text: ps.routes() + " omit the service, because its port protocol is " + string(port.Protocol),
			})
		}
	}
}

// tellOtherListeners tells which services another egress listener imports with
// the port, while this one alone makes the port's routes (RDS-3).
func (b *Builder) tellOtherListeners(x *listenerIndex, ps *portServices) {
	current := &b.routes.current
	if ps.port == 0 || x.CatchAll() || current.scope.Sidecar == nil {
		return
	}
	for _, other := range current.scope.Egress {
		if other == x.EgressListener {
			continue
		}
		for _, svc := range other.Services {
			if svc.Port(ps.port) == nil || ps.byHost[b.hostKey(svc.Host)] != nil {
				continue
			}
			b.Rec.Excluded(b.hostKey(svc.Host), result.Reason{
				Rule: "RDS-3", Word: "sidecar-egress-port", Object: current.scope.Sidecar.Ref(),
				Field: "spec.egress[" + strconv.Itoa(x.Index) + "].port",
				Text: "the Sidecar egress listener for port " + strconv.Itoa(ps.port) +
					" does not import this service, so the service has no route on that port. " +
					"The service is imported only by another listener, spec.egress[" + strconv.Itoa(other.Index) + "]",
			})
		}
	}
}

// tellNoRoutes tells that a VirtualService has no route left for the proxy, so
// that its services keep their default routes.
func (b *Builder) tellNoRoutes(ps *portServices, vs *mesh.VirtualService) {
	if !b.Rec.Explains() {
		return
	}
	text := "no HTTP route applies to this proxy (check port, gateways, sourceLabels and sourceNamespace in the route's match conditions)"
	if len(vs.Spec.GetHttp()) == 0 {
		text = "the VirtualService has only tcp or tls routes, and no http routes"
	}
	for _, host := range vs.Spec.GetHosts() {
		b.Rec.Excluded(b.hostKey(host), result.Reason{
			Rule: "RDS-5", Word: "no-route", Object: vs.Ref(), Field: vs.Field("spec.http"), Text: ps.routes() + ": " + text,
		})
	}
}

// tellTaken tells that another virtual host has the name already.
func (b *Builder) tellTaken(g *hostGroup, host string) {
	if !b.Rec.Explains() {
		return
	}
	b.Rec.Excluded(host, result.Reason{
		Rule: "RDS-5", Word: "host-shadowed", Object: g.by,
		Text: "an older VirtualService or the service's default route already defines virtual host " + envoy.HostPort(host, g.port),
	})
}

// recordShadowedWildcard records that the services under a wildcard get only the HTTP routes of its first VirtualService.
func (b *Builder) recordShadowedWildcard(vs, first *mesh.VirtualService, wildcard string) {
	isShadowed := first != nil && first != vs && len(vs.Spec.GetHttp()) > 0
	if !isShadowed || !b.Rec.Explains() {
		return
	}
	b.Rec.Excluded(wildcard, result.Reason{
		Rule: "RDS-5", Word: "host-shadowed", Object: vs.Ref(), Field: vs.Field("spec.hosts"),
		Text: "sidecars ignore these HTTP routes on every port, because VirtualService " + first.Namespace + "/" + first.Name +
			" also has the wildcard host " + wildcard + " and takes precedence",
	})
}

// originReasons name the other objects whose routes a VirtualService has: delegates
// (VIS-6), or what istiod made it of (GWA-35, ING-3).
func (b *Builder) originReasons(vs *mesh.VirtualService) []result.ReasonID {
	var out []result.ReasonID
	seen := map[result.Ref]bool{}
	for i := range vs.Spec.GetHttp() {
		origin, other := vs.Origins[i]
		if !other || seen[origin.Object.Ref()] {
			continue
		}
		seen[origin.Object.Ref()] = true
		reason := result.Reason{
			Rule: "VIS-6", Word: "delegate", Object: origin.Object.Ref(), Field: "spec.http",
			Text: "this delegate VirtualService provides HTTP routes for VirtualService " + vs.Namespace + "/" + vs.Name,
		}
		switch semanticsOf(vs) {
		case gatewaySemantics:
			reason.Rule, reason.Word, reason.Field, reason.Text = "GWA-35", "route", origin.Field, "istiod generates the proxy's routes from "+
				"this resource's spec.rules"
		case ingressSemantics:
			reason.Rule, reason.Word, reason.Field, reason.Text = "ING-3", "route", origin.Field, "istiod generates the proxy's routes from the "+
				"paths in this Ingress"
		}
		out = append(out, b.Rec.Included(reason))
	}
	return out
}
