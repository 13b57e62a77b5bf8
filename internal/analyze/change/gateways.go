package change

import (
	"cmp"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// useReplacementGateway sends the clients of a removed gateway to a gateway that starts to serve
// their request in the same change. DNS is assumed to follow. An added gateway has no earlier clients.
func (c *classifier) useReplacementGateway(v *verdict) {
	if v.Client.Kind != reach.GatewayClient || v.Request.Entry.IngressClass != "" { // an Ingress selects the gateway itself
		return
	}
	if v.Before.Worst.Outcome.Reason == dataplane.NoGateway {
		v.Clients = nil
		return
	}
	if v.After.Worst.Outcome.Reason != dataplane.NoGateway || hasOnlyAssumedGateways(c.Networks[reach.Head].Mesh, v.Request.Host) {
		return
	}
	for _, other := range c.Clients {
		if other.Kind != reach.GatewayClient || other.Pods[reach.Head] == nil {
			continue
		}
		r := v.Request
		r.Entry = dataplane.Entry{PodAddress: r.Entry.PodAddress}
		before, _ := trace(c.Networks[reach.Base], other.Request(r, reach.Base)) // external clients exist in every mesh
		after, _ := trace(c.Networks[reach.Head], other.Request(r, reach.Head))
		switch {
		case before.Failed() < reach.Epsilon: // the clients had this choice before, and did not take it
		case after.Failed() < reach.Epsilon:
			v.After, v.replacement = after, other
			return
		case other.Pods[reach.Base] == nil && after.Worst.Last().Flow.Origin != nil: // a backend rejects the new gateway
			v.After, v.replacement = after, other
		}
	}
}

// skipEgressGateway ignores direct clients of an egress gateway. Only sidecars send it requests, and
// those are traced from their applications.
func (c *classifier) skipEgressGateway(v *verdict) {
	if v.category == ignored || v.Client.Kind != reach.GatewayClient {
		return
	}
	side, working := reach.Base, &v.Before
	if v.category == fixed {
		side, working = reach.Head, &v.After
	}
	network, gateway := c.Networks[side], v.Client.Pods[side]
	exposed := func(point dataplane.EntryPoint) bool { return point.Exposure > dataplane.ClusterOnly }
	network = network.In(v.Request.Source.Cluster)
	svc, backend := network.Service(v.Request.Entry.Namespace, v.Request.Entry.Service), working.Worst.BackendService()
	if gateway == nil || svc == nil || backend == nil || !backend.External || slices.ContainsFunc(network.EntryPoints(gateway), exposed) {
		return
	}
	routed, known := c.egress[svc]
	if !known {
		routed = len(c.byWorkload) > 0 && isRouteDestination(gateway.Proxy().View.VirtualServices, network.Host(svc))
		c.egress[svc] = routed
	}
	if routed {
		v.category = ignored
	}
}

// checkEgressBypass reports requests that still reach an external host, but no longer through their egress gateway.
func (*classifier) checkEgressBypass(v *verdict) {
	if v.category == broken || v.category == uncertain || !bypassesEgress(&v.Before, &v.After) {
		return
	}
	v.category = cmp.Or(v.category, rerouted)
	v.bypassedGateway = reach.WorkloadName(v.Before.EgressGateway)
}

// bypassesEgress is false for requests that fail instead, or that go to a service inside the mesh.
func bypassesEgress(base, other *reach.Summary) bool {
	direct := func(s *reach.Summary) float64 { return s.External - s.ViaEgress }
	return increased(other.ViaEgress, base.ViaEgress) && increased(direct(base), direct(other))
}

// isRouteDestination reports whether a VirtualService routes to a host.
func isRouteDestination(routes []*mesh.VirtualService, host string) bool {
	for _, vs := range routes {
		if routesTo(vs.Spec.GetHttp(), host) || routesTo(vs.Spec.GetTls(), host) || routesTo(vs.Spec.GetTcp(), host) {
			return true
		}
	}
	return false
}

type weightedDestination interface {
	GetDestination() *networking.Destination
}

func routesTo[R interface{ GetRoute() []D }, D weightedDestination](routes []R, host string) bool {
	return slices.ContainsFunc(routes, func(route R) bool {
		return slices.ContainsFunc(route.GetRoute(), func(d D) bool { return d.GetDestination().GetHost() == host })
	})
}

// checkRedirect treats a new redirect as a failure if it leads to a URL that the same gateway rejects.
func (c *classifier) checkRedirect(v *verdict) {
	if v.category != rerouted {
		return
	}
	dead := map[*reach.Summary]bool{&v.Before: c.redirectFails(v, reach.Base, &v.Before), &v.After: c.redirectFails(v, reach.Head, &v.After)}
	v.inferFailure(func(working, suspect *reach.Summary) string {
		if dead[working] || !dead[suspect] {
			return ""
		}
		return "redirected to a URL that the gateway rejects"
	})
}

// skipDeadRedirect ignores the loss or gain of a redirect to a URL that the same gateway rejects.
func (c *classifier) skipDeadRedirect(v *verdict) {
	if v.category == broken && c.redirectFails(v, reach.Base, &v.Before) && !routesAreElsewhere(c.Networks[reach.Base]) ||
		v.category == fixed && c.redirectFails(v, reach.Head, &v.After) {
		v.category = ignored
	}
}

// routesAreElsewhere reports whether no gateway route in the manifests has a backend. Other repositories then define those routes.
func routesAreElsewhere(n *dataplane.Network) bool {
	hasBackend := func(route *networking.HTTPRoute) bool { return len(route.GetRoute()) > 0 }
	for _, view := range n.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return name != "mesh" }) &&
				slices.ContainsFunc(vs.Spec.GetHttp(), hasBackend) {
				return false
			}
		}
	}
	return !n.Inventory().Complete()
}

func (c *classifier) redirectFails(v *verdict, side int, redirect *reach.Summary) bool {
	target := redirect.Worst.Target
	if v.Client.Kind != reach.GatewayClient || target == nil || !target.Outcome.Failed() {
		return false
	}
	r := *target.Steps[0].Flow.Request
	if r.Certificate = true; r.Entry.PodAddress && r.Port != v.Request.Port { // the pod can receive that port under another number
		return false
	}
	for _, r.Scheme = range []dataplane.Scheme{dataplane.HTTPS, dataplane.HTTP} { // a load balancer can terminate TLS
		traces, _, err := reach.Requests(c.ctx, c.Networks[side], r)
		if err != nil || slices.ContainsFunc(traces, mayWork) {
			return false
		}
	}
	return true
}

// mayWork reports whether a request works, or could with other credentials or at another gateway.
func mayWork(t *reach.Trace) bool {
	return slices.ContainsFunc(t.Paths[0], func(p dataplane.Path) bool {
		return !p.Outcome.Failed() || p.Outcome.Reason == dataplane.NotExposed || t.NeedsToken
	})
}
