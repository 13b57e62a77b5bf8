package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// unmatched is a VirtualService that has the host, and no route that takes the call; of
// one that istiod made, the objects that it is of.
func unmatched(vs *mesh.VirtualService) (out []result.Cause) {
	if vs.MadeOf == nil && len(vs.Spec.GetHttp()) == 0 {
		return []result.Cause{{Object: vs.Ref(), Field: "spec.http", Text: "the host has TCP or TLS routes, but no HTTP routes"}}
	}
	if vs.MadeOf == nil {
		return []result.Cause{{
			Object: vs.Ref(), Field: "spec.http", Text: "no route for this host matches the request, and there is no default route",
		}}
	}
	for i := range vs.Spec.GetHttp() {
		object, _ := vs.Route("http", i, "")
		c := result.Cause{Object: object, Field: "spec.rules", Text: "no routing rule for this host matches the request, " +
			"and there is no default rule"}
		if !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out
}

// noMatch names the objects with routes for the host that leave a call out; nil: none
// has the host.
func (x *explainer) noMatch(r *follow.Round) (out []result.Cause) {
	routes, host := r.Branch.At(calls.Routes), r.Branch.At(calls.VirtualHost)
	if routes == nil || host == nil || host.Message == nil {
		return nil
	}
	if r.Proxy.Kind == mesh.WaypointProxy {
		for _, vs := range x.waypointRoutes(r) {
			out = append(out, unmatched(vs)...)
		}
		return out
	}
	by := x.partOf(r.Proxy, routes.Name, host.Name)
	domain, _, _ := strings.Cut(host.Name, ":")
	for _, vs := range r.Proxy.View.VirtualServices {
		if vs.Ref() == by && (out == nil || slices.Contains(vs.Spec.GetHosts(), domain)) {
			out = unmatched(vs)
		}
	}
	return out
}

// otherListeners are the routes for the host that a gateway has on other ports than the
// one that was called. Those for all hosts say nothing.
func (x *explainer) otherListeners(p *mesh.Proxy, host string) (out []result.Cause) {
	var gateways []*gateway // that istiod made of listeners on other ports
	for _, g := range p.View.Gateways {
		if g.MadeOf != nil && slices.Contains(x.causes.BoundGateways(p), g.Namespace+"/"+g.Name) && port(g) != x.target.Port {
			gateways = append(gateways, g)
		}
	}
	for _, vs := range p.View.VirtualServices {
		if vs.MadeOf == nil || specific(vs, host) <= len("*") {
			continue
		}
		for _, g := range gateways {
			of := g.Ref()
			c := result.Cause{Object: vs.Ref(), Field: vs.Field("spec.gateways"), Text: fmt.Sprintf(
				"the route for this host is attached to port %d (%s %s/%s %s), but the request uses port %d",
				port(g), of.Kind, of.Namespace, of.Name, g.Field(""), x.target.Port)}
			if slices.Contains(vs.Spec.GetGateways(), g.Namespace+"/"+g.Name) && !slices.Contains(out, c) {
				out = append(out, c)
			}
		}
	}
	return out
}

// otherGateways are the routes of the Gateway API and Ingresses that have the host, and are
// for none of a proxy's Gateways.
func (x *explainer) otherGateways(p *mesh.Proxy, host string) (out []result.Cause) {
	bound := x.causes.BoundGateways(p)
	for _, vs := range p.View.VirtualServices {
		names := vs.Spec.GetGateways()
		if vs.MadeOf == nil || specific(vs, host) <= len("*") || slices.ContainsFunc(names, func(name string) bool { return name == "mesh" || slices.Contains(bound, name) }) {
			continue
		}
		c := result.Cause{Object: vs.Ref(), Field: vs.Field("spec.gateways"), Text: "the route for this host is attached to a different gateway"}
		if !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out
}

// port is that of a Gateway which istiod made: it has one server.
func port(g *gateway) int { return int(g.Spec.GetServers()[0].GetPort().GetNumber()) }
