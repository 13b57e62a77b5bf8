package explain

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// ignored returns the resources that were written for a request but do not apply to it.
func (x *explainer) ignored(e *follow.End) (out []result.Cause) {
	for i := range e.Rounds {
		r := &e.Rounds[i]
		if r.Proxy.IsPlain() {
			continue
		}
		if r.Call.Via != calls.Outbound {
			out = append(out, x.causes.IgnoredPolicies(r.Proxy)...)
		}
		if r.Call.Via == calls.Inbound && r.Proxy.Kind != mesh.WaypointProxy {
			continue
		}
		host := cmp.Or(x.host, x.target.virtualHost())
		destination := cmp.Or(envoy.ParseClusterName(r.Branch.Outcome.Cluster).Host, host)
		if e.Outcome.Fate != calls.Answered && r.Branch.Outcome.Fate != calls.Answered {
			out = slices.Concat(out, x.causes.ShadowedSidecars(r.Proxy), cause.OutOfNamespaceGateways(r.Proxy, host))
		}
		out = slices.Concat(out, x.causes.Ignored(r.Proxy, host, destination), x.causes.UnappliedRules(r.Proxy, destination),
			x.causes.SkippedServers(r.Proxy, int(r.Port()), host), x.ignoredRoutes(r, host), x.shadowedRegexRoutes(r, host),
			x.unservedIngresses(r, host))
	}
	return out
}

// unreadRoutes returns the routes for a host that the proxy's istiod does not read.
func (x *explainer) unreadRoutes(p *mesh.Proxy, host string) []result.Cause {
	return slices.DeleteFunc(x.causes.Ignored(p, host), func(c result.Cause) bool {
		return c.Object.Kind != "VirtualService" && !strings.HasSuffix(c.Object.Kind, "Route")
	})
}

// ignoredRoutes returns the dropped delegates for a host, and the VirtualServices whose routes come too late to match.
func (x *explainer) ignoredRoutes(r *follow.Round, host string) (out []result.Cause) {
	gateways := []string{"mesh"}
	if r.Proxy.Kind == mesh.RouterProxy {
		gateways = x.causes.BoundGateways(r.Proxy)
	}
	var winner result.Ref
	if at := r.Branch.At(calls.Route); at != nil && r.Proxy.Kind == mesh.RouterProxy {
		winner, _ = x.routeObject(r, at)
	} else if virtualHost := r.Branch.At(calls.VirtualHost); virtualHost != nil && r.Proxy.Kind == mesh.SidecarProxy {
		// A sidecar does not merge the VirtualServices of a host.
		if by := x.partOf(r.Proxy, r.Branch.At(calls.Routes).Name, virtualHost.Name); by.Kind == "VirtualService" {
			winner = by
		}
	}
	for _, vs := range r.Proxy.View.VirtualServices {
		bound := vs.Spec.GetGateways()
		if len(bound) == 0 {
			bound = []string{"mesh"}
		}
		if specific(vs, host) == 0 || !slices.ContainsFunc(bound, func(name string) bool { return slices.Contains(gateways, name) }) {
			continue
		}
		out = append(out, x.causes.IgnoredDelegates(vs)...)
		if i := routeForPath(vs, r.Call.Path); i >= 0 && !winner.IsZero() && vs.MadeOf == nil && len(vs.Origins) == 0 && vs.Ref() != winner {
			out = append(out, result.Cause{
				Object: vs.Ref(), Field: fmt.Sprintf("spec.http[%d]", i),
				Text: fmt.Sprintf("this route also matches the path, but %s %s/%s takes precedence", winner.Kind, winner.Namespace, winner.Name),
			})
		}
	}
	return out
}

// shadowedRegexRoutes returns the Gateway API routes whose regular expression matches the path, but that istiod sorts after
// the prefix that wins (GWA-42).
func (x *explainer) shadowedRegexRoutes(r *follow.Round, host string) (out []result.Cause) {
	at := r.Branch.At(calls.Route)
	if at == nil || at.Message == nil {
		return nil
	}
	path, _, _ := strings.Cut(r.Call.Path, "?")
	matches := func(m *networking.HTTPMatchRequest) bool {
		if m.GetUri().GetRegex() == "" || m.GetMethod() != nil || len(m.GetHeaders())+len(m.GetQueryParams()) > 0 {
			return false
		}
		pattern, err := regexp.Compile("^(?:" + m.GetUri().GetRegex() + ")$")
		return err == nil && pattern.MatchString(path) && !pattern.MatchString("/") // a catch-all is meant to come last
	}
	for _, vs := range r.Proxy.View.VirtualServices {
		if vs.MadeOf == nil || specific(vs, host) == 0 {
			continue
		}
		winner, winnerField := x.routeObject(r, at)
		isAfterWinner := false
		for i, route := range vs.Spec.GetHttp() {
			object, field := vs.Route("http", i, "")
			if object == winner && field == winnerField {
				isAfterWinner = true
			} else if isAfterWinner && slices.ContainsFunc(route.GetMatch(), matches) {
				out = append(out, result.Cause{Object: object, Field: field, Text: fmt.Sprintf("this route also matches the path, but %s %s/%s "+
					"takes precedence. istiod sorts regular expressions after exact and prefix matches", winner.Kind, winner.Namespace, winner.Name)})
			}
		}
	}
	return out
}

// unservedIngresses returns the Ingresses for a host that istiod assigns to other gateway pods (ING-2).
func (x *explainer) unservedIngresses(r *follow.Round, host string) (out []result.Cause) {
	if r.Proxy.Kind != mesh.RouterProxy {
		return nil
	}
	for _, g := range r.Proxy.View.Gateways {
		if _, _, bound := r.Proxy.Bound(g); bound || g.Ref().Kind != "Ingress" {
			continue
		}
		hasRoute := func(vs *mesh.VirtualService) bool {
			return slices.Contains(vs.Spec.GetGateways(), g.Namespace+"/"+g.Name) && specific(vs, host) > 0 &&
				(r.Branch.Outcome.Cluster == "" || routeForPath(vs, r.Call.Path) >= 0)
		}
		if slices.ContainsFunc(r.Proxy.View.VirtualServices, hasRoute) {
			out = append(out, result.Cause{Object: g.Ref(), Text: "istiod serves Ingresses only on gateway pods with the label istio=" +
				g.Spec.GetSelector()["istio"] + ". To use this gateway, set meshConfig.ingressSelector to the value of its istio label"})
		}
	}
	return out
}

// meantAsDelegate reports whether another VirtualService tries to delegate to vs. Binding vs to a Gateway instead would
// expose its routes without the conditions of the delegating route.
func (x *explainer) meantAsDelegate(view *mesh.View, vs *mesh.VirtualService) bool {
	return len(vs.Spec.GetGateways()) == 0 && slices.ContainsFunc(view.VirtualServices, func(root *mesh.VirtualService) bool {
		return len(root.Dropped) > 0 && slices.ContainsFunc(x.causes.IgnoredDelegates(root), func(c result.Cause) bool {
			return c.Word == cause.DelegateWithHosts && c.Object == vs.Ref()
		})
	})
}

// routeForPath returns the index of a route whose only condition is this path or a prefix of it other than "/", or -1.
func routeForPath(vs *mesh.VirtualService, path string) int {
	path, _, _ = strings.Cut(path, "?")
	return slices.IndexFunc(vs.Spec.GetHttp(), func(route *networking.HTTPRoute) bool {
		return slices.ContainsFunc(route.GetMatch(), func(m *networking.HTTPMatchRequest) bool {
			uri := m.GetUri()
			return (uri.GetExact() == path || len(uri.GetPrefix()) > 1 && strings.HasPrefix(path, uri.GetPrefix())) &&
				proto.Equal(m, &networking.HTTPMatchRequest{Name: m.GetName(), Uri: uri})
		})
	})
}
