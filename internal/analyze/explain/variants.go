package explain

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Variants returns requests to the host of a question that are worth keeping as tests: for each
// port, one for each route and for each way in which policies allow it. If policies deny all
// requests of a route, it returns one of those. A question with a path is varied only in its details.
func (c *Calls) Variants(namespace, pod string, q Question) (out []Question, err error) {
	x, err := explainerWith(c.mesh, c.ways, namespace, pod)
	if err != nil {
		return nil, err
	}
	for _, port := range x.ports(q) {
		x.target = port.Target
		first := x.request()
		traces, limits, err := reach.Requests(context.Background(), c.ways.Network(), first)
		if err != nil {
			return nil, err
		}
		if slices.Contains(limits, reach.BudgetExhausted) {
			return nil, fmt.Errorf("the routes and policies of %s match too many different requests to list them all. "+
				"Add a path to the URL to explain a single request", first.Host)
		}
		for _, r := range distinctRequests(traces, q.Refused) {
			variant := port
			variant.Method, variant.Path, variant.Header, variant.Client = r.Method, inRequest(r.Path), r.Header, r.Source.Address
			if r.Scheme != first.Scheme {
				variant.Scheme, variant.Port = string(r.Scheme), r.Port
			}
			out = append(out, variant)
		}
	}
	return out, nil
}

// decision is how the mesh treats a request. The request's own attributes are set only if a policy applies.
type decision struct {
	route                 int // at the first proxy; -1 if none matches
	denied                bool
	rules                 string
	method, path, headers string
}

// distinctRequests returns the first request for each decision.
func distinctRequests(traces []*reach.Trace, withDenied bool) (requests []dataplane.Request) {
	decisions, covered := make([]decision, len(traces)), map[int]bool{}
	for i, t := range traces {
		decisions[i] = decisionFor(&t.Request, dataplane.Worst(t.Paths[0]))
		covered[decisions[i].route] = covered[decisions[i].route] || !decisions[i].denied
	}
	seen := map[decision]bool{}
	for i, d := range decisions {
		if !seen[d] && (!d.denied || withDenied || !covered[d.route]) {
			seen[d], covered[d.route], requests = true, true, append(requests, traces[i].Request)
		}
	}
	return requests
}

func decisionFor(r *dataplane.Request, p *dataplane.Path) decision {
	d := decision{route: -1}
	for proxy := range p.Proxies() {
		if route := proxy.Envoy.At(calls.Route); proxy.Flow.Origin == nil && route != nil && route.Message != nil {
			d.route = route.Index
		}
		for _, step := range proxy.Envoy.Steps {
			d.rules += step.Rule
		}
		d.denied = proxy.Envoy.ByPolicy()
	}
	d.denied = d.denied || p.Outcome.DeniedByZtunnel
	if d.denied || d.rules != "" {
		// The search tries several made-up endings for each prefix. One is enough.
		d.method, d.path = r.Method, strings.TrimRight(r.Path, "/"+calls.Anything)
	}
	if d.denied {
		d.headers = fmt.Sprint(slices.Sorted(maps.Keys(r.Header)), r.Source.Address.IsValid())
	}
	return d
}

// ports are the questions for the ports of a service, each in the protocol that it speaks.
func (x *explainer) ports(q Question) (out []Question) {
	x.target = q.Target
	svc := x.serviceCalled()
	if q.Scheme != "" || svc == nil {
		return []Question{q}
	}
	for _, port := range svc.Ports {
		if port.Protocol != mesh.UDP && (q.Port == 0 || q.Port == port.Number) {
			one := q
			one.Scheme, one.Port = schemeOf(svc, port.Number), port.Number
			out = append(out, one)
		}
	}
	if len(out) == 0 {
		return []Question{q}
	}
	return out
}

// inRequest is a path as clients have it in a request: what they may not write there is escaped.
func inRequest(path string) string {
	if u, err := url.ParseRequestURI(path); err == nil {
		return u.RequestURI()
	}
	return path
}
