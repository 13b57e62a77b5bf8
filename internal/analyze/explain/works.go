package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// shaped names what leads a call that is answered, beside the services themselves:
// whose route it takes, what lets the proxy know the service, whose traffic policy
// applies; then what is written for the host and does not apply.
func (x *explainer) shaped(e *follow.End) (out []result.Cause) {
	add := func(c result.Cause) {
		if !c.Object.IsZero() && !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	for i := range e.Rounds {
		r := &e.Rounds[i]
		if at := r.Branch.At(calls.Listener); at == nil || r.Call.Via == calls.Inbound && r.Proxy.Kind == mesh.SidecarProxy {
			continue
		}
		if at := r.Branch.At(calls.Route); at != nil && at.Message != nil {
			object, field := x.routeObject(r, at)
			add(result.Cause{Object: object, Field: field, Text: "this resource routes the request"})
			if cors := r.Branch.Effects.CORS; cors != nil && !cors.Allowed {
				add(result.Cause{Object: object, Field: field, Text: "no entry in the CORS policy's allowOrigins matches the Origin header. " +
					"An exact match needs the same scheme, host and port"})
			}
		} else if at == nil && r.Branch.Outcome.Location != "" {
			for _, c := range x.toHTTPS(r) {
				add(c)
			}
		} else if at == nil {
			object, field := x.chainObject(r)
			add(result.Cause{Object: object, Field: field, Text: "this resource routes the connection"})
		}
		if at := r.Branch.At(calls.Cluster); at != nil {
			for _, c := range x.reasons(r.Proxy, "cds", at.Name) {
				if c.Object.Kind == "BackendTLSPolicy" { // the reason describes the DestinationRule that istiod derives from it
					c.Text = "this policy makes the proxy originate TLS"
				}
				add(c)
			}
		}
	}
	for i := range e.Rounds {
		for _, s := range e.Rounds[i].Branch.Steps {
			if rule := s.Rule; rule != "" {
				add(result.Cause{Object: x.policy(e.Rounds[i].Proxy.View, rule), Field: "spec.rules", Text: "this policy allows the request"})
			}
		}
	}
	if port := undeclared(e); port != 0 {
		to := x.answerOf(e)
		service := x.serviceRef(e.Rounds[0].Proxy, to.Service)
		text := fmt.Sprintf("service port %d forwards to target port %d, but no container declares that port", to.Port, port)
		if x.mesh.Editable(service).Kind == inferencepool.Kind {
			text = fmt.Sprintf("the pool has target port %d, but no container declares that port", port)
		}
		add(result.Cause{Object: service, Field: "spec.ports", Text: text})
	}
	if e.Rounds[0].Proxy.IsPlain() {
		return out
	}
	for _, c := range append(x.unapplied(e.Rounds[0].Proxy), x.replaced(e.Rounds[0].Proxy, out)...) {
		add(c)
	}
	return out
}

// replaced are the routes of the Gateway API in a service's own namespace that a caller's
// proxy lacks, because one of the caller's namespace for the service decides (Istio pilot/pkg/
// networking/core/route/route.go).
func (x *explainer) replaced(p *mesh.Proxy, taken []result.Cause) (out []result.Cause) {
	svc := x.causes.Service(p, x.host)
	if svc == nil || p.Kind == mesh.RouterProxy || svc.Namespace == p.Namespace {
		return nil
	}
	i := slices.IndexFunc(taken, func(c result.Cause) bool {
		return (c.Object.Kind == "HTTPRoute" || c.Object.Kind == "GRPCRoute") && c.Object.Namespace == p.Namespace
	})
	if i < 0 {
		return nil
	}
	for _, vs := range p.View.VirtualServices {
		if vs.MadeOf != nil && vs.Namespace == svc.Namespace && len(vs.Spec.GetHttp()) > 0 && slices.Contains(vs.Spec.GetGateways(), "mesh") && slices.Contains(vs.Spec.GetHosts(), svc.Host) {
			out = append(out, result.Cause{
				Object: vs.Ref(), Text: "this route is ignored for clients in namespace " + p.Namespace +
					", because that namespace has its own route for the Service",
			})
		}
	}
	return out
}

// reasons are why a proxy is sent a resource.
func (x *explainer) reasons(p *mesh.Proxy, xdsType, name string) (out []result.Cause) {
	config := x.config(p)
	for _, r := range *config.Resources.Of(xdsType) {
		for _, id := range r.Because {
			if r.Name == name {
				reason := config.Reasons[id]
				out = append(out, result.Cause{Object: reason.Object, Field: reason.Field, Word: reason.Word, Text: reason.Text})
			}
		}
	}
	return out
}

// unapplied are VirtualServices for the host that the caller's proxy has no routes
// of, and what keeps them from it: only of those namespaces whose VirtualServices
// people expect to apply, the caller's and the service's.
func (x *explainer) unapplied(p *mesh.Proxy) []result.Cause {
	host := x.host
	if host == "" {
		host = strings.ToLower(x.target.Host)
	}
	expected := []string{p.Namespace}
	if svc := x.causes.Service(p, host); svc != nil {
		expected = append(expected, svc.Namespace)
	}
	written := slices.ContainsFunc(p.View.VirtualServices, func(vs *mesh.VirtualService) bool {
		return slices.Contains(expected, vs.Namespace) && slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool { return cause.Covers(h, host) })
	})
	if !written {
		return nil
	}
	return cause.Of(x.causes.Gates(p, []string{host}), func(r *result.Reason) bool {
		switch r.Rule {
		case "SC-11": // the Sidecar is to blame, of whatever namespace the VirtualService is
			return true
		case "RDS-5": // of requests
			return !x.target.encrypted() && x.target.Scheme != "tcp" && r.Object.Kind == "VirtualService" && slices.Contains(expected, r.Object.Namespace)
		case "VIS-5":
			return r.Object.Kind == "VirtualService" && slices.Contains(expected, r.Object.Namespace)
		}
		return false
	})
}
