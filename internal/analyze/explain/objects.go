package explain

import (
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

var stepNames = map[calls.Stage]string{
	calls.Listener: "listener", calls.Chain: "chain", calls.NetworkFilter: "filter", calls.Routes: "routes", calls.VirtualHost: "virtualHost",
	calls.Route: "route", calls.HTTPFilter: "filter", calls.Cluster: "cluster", calls.Endpoints: "endpoints",
}

// hops tells the steps of one proxy, each with the object that it was made from.
func (x *explainer) hops(r *follow.Round) []result.Hop {
	var out []result.Hop
	routes := ""
	for _, s := range r.Branch.Steps {
		h := result.Hop{Proxy: r.Proxy.Namespace + "/" + r.Proxy.Name, Step: stepNames[s.Stage], Name: s.Name, Text: s.Note}
		h.Kind = r.Proxy.Kind.String()
		h.Cluster = r.Proxy.ClusterName()
		h.Missing, h.Allowed = s.Message == nil, s.Allowed
		switch s.Stage {
		case calls.Listener:
			if !r.Proxy.IsAmbientGateway() { // its listeners serve every global Service
				h.Object = x.because(r.Proxy, "lds", s.Name)
			}
		case calls.Chain:
			h.Object, _ = x.chainObject(r)
		case calls.Routes:
			routes = s.Name
		case calls.VirtualHost:
			h.Object = x.partOf(r.Proxy, routes, s.Name)
		case calls.Route:
			if route, ok := s.Message.(*routev3.Route); ok {
				h.Text = matchText(route.GetMatch())
				h.Object, _ = x.routeObject(r, &s)
			}
		case calls.HTTPFilter, calls.NetworkFilter:
			h.Object = x.policy(r.Proxy.View, s.Rule)
		case calls.Cluster:
			h.Object = x.serviceRef(r.Proxy, envoy.ParseClusterName(s.Name).Host)
			if c, ok := s.Message.(*clusterv3.Cluster); ok {
				if rule := cause.Named(r.Proxy.View, c.GetMetadata()); !rule.IsZero() {
					h.Text = "with " + rule.Kind + " " + rule.Namespace + "/" + rule.Name
				}
			}
		}
		switch {
		case s.Message != nil:
		case s.Stage == calls.Chain && h.Name == "":
			h.Text = "no matching filter chain"
		case s.Stage == calls.Endpoints:
			h.Text = "has no endpoints"
		case h.Name == "":
			h.Text = "none"
		default:
			h.Text = "missing"
		}
		out = append(out, h)
	}
	if r.Branch.Outcome.Details == "rbac_access_denied_matched_policy[none]" && len(out) > 0 {
		out[len(out)-1].Text = "denies: no ALLOW rule matches"
	}
	return out
}

// matchText is a route's path as istioctl writes it.
func matchText(m *routev3.RouteMatch) string {
	switch m := m.GetPathSpecifier().(type) {
	case *routev3.RouteMatch_Prefix:
		return m.Prefix + "*"
	case *routev3.RouteMatch_Path:
		return m.Path
	case *routev3.RouteMatch_PathSeparatedPrefix:
		return strings.TrimSuffix(m.PathSeparatedPrefix, "/") + "/*"
	case *routev3.RouteMatch_SafeRegex:
		return "regex " + m.SafeRegex.GetRegex()
	}
	return ""
}

// because is the first object that a resource is there for.
func (x *explainer) because(p *mesh.Proxy, xdsType, name string) result.Ref {
	for _, c := range x.reasons(p, xdsType, name) {
		if !c.Object.IsZero() {
			return c.Object
		}
	}
	return result.Ref{}
}

// part is what the prediction tells of a virtual host; nil: nothing.
func (x *explainer) part(p *mesh.Proxy, routes, name string) *result.Part {
	for _, r := range x.config(p).Resources.RDS {
		if r.Name != routes {
			continue
		}
		if part := xdslist.FirstPart(r, func(part *result.Part) bool { return part.Name == name }); part != nil {
			return part
		}
	}
	return nil
}

// partOf is the object that a virtual host is made from.
func (x *explainer) partOf(p *mesh.Proxy, routes, name string) result.Ref {
	part := x.part(p, routes, name)
	switch {
	case part == nil:
		return result.Ref{}
	case !part.By.IsZero():
		return part.By
	}
	return x.serviceRef(p, part.Service)
}

// routeObject is the object that a route was written in, with the place if it is known:
// a VirtualService, its delegate, a route of the Gateway API.
func (x *explainer) routeObject(r *follow.Round, at *calls.Step) (result.Ref, string) {
	routes, host := r.Branch.At(calls.Routes), r.Branch.At(calls.VirtualHost)
	if routes != nil && host != nil {
		if part := x.part(r.Proxy, routes.Name, host.Name); part != nil && at.Index < len(part.From) {
			if object, field := madeOf(r.Proxy.View, part.From[at.Index]); !object.IsZero() {
				return object, field
			}
		}
	}
	if object, field := x.waypointRouteObject(r, at.Name); !object.IsZero() {
		return object, field
	}
	if route, ok := at.Message.(*routev3.Route); ok {
		return cause.Named(r.Proxy.View, route.GetMetadata()), ""
	}
	return result.Ref{}, ""
}

// madeOf reads what result.Part.From says of a route.
func madeOf(view *mesh.View, from string) (result.Ref, string) {
	for _, vs := range view.VirtualServices {
		for _, origin := range vs.Origins {
			ref := origin.Object.Ref()
			if rest, ok := strings.CutPrefix(from, ref.Kind+" "+ref.Namespace+"/"+ref.Name); ok && (rest == "" || rest[0] == ' ') {
				if rest = strings.TrimSpace(rest); rest != "" {
					rest = "spec." + rest
				}
				return ref, rest
			}
		}
	}
	return result.Ref{}, ""
}

// serviceRef is the object of a host; zero: the registry does not have it.
func (x *explainer) serviceRef(p *mesh.Proxy, host string) result.Ref {
	if svc := x.causes.Service(p, host); svc != nil {
		return svc.Ref
	}
	return result.Ref{}
}

// policy returns the AuthorizationPolicy behind an Envoy RBAC rule name, or zero.
func (x *explainer) policy(view *mesh.View, rule string) result.Ref {
	if policy, _ := cause.PolicyOf(view, rule); policy != nil {
		return policy.Ref()
	}
	return result.Ref{}
}
