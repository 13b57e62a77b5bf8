package declared

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// server is a Gateway server on one gateway workload.
type server struct {
	*scope.Server
	pod    *dataplane.Pod
	scoper *scope.Scoper
}

// listServers indexes the servers by the name that VirtualServices use for their Gateway.
func listServers(n *dataplane.Network) map[string][]server {
	servers, scopers, seen := map[string][]server{}, map[*mesh.View]*scope.Scoper{}, map[string]bool{}
	for _, pod := range n.Pods() {
		if !pod.IsGateway() || seen[reach.WorkloadName(pod)] {
			continue
		}
		seen[reach.WorkloadName(pod)] = true
		view := pod.Proxy().View
		if scopers[view] == nil {
			scopers[view] = scope.NewScoper(view, scope.NewRecorder())
		}
		for _, port := range cmp.Or(scopers[view].MergedGateway(pod.Proxy()), &scope.MergedGateway{}).Ports {
			for _, s := range port.Servers {
				servers[s.GatewayName()] = append(servers[s.GatewayName()], server{s, pod, scopers[view]})
			}
		}
	}
	return servers
}

// hostFor returns the part of a route's host that the server accepts from the route's namespace, or "".
func (s server) hostFor(r *route) string {
	for _, host := range s.Common(r.VirtualService) {
		if hostname.Within(host, r.host) {
			return host
		}
	}
	return ""
}

// imports reports whether a route is exported to the gateway.
func (s server) imports(r *route) bool {
	return slices.ContainsFunc(s.scoper.GatewayVirtualServices(s.pod.Namespace, s.GatewayName()), func(vs *mesh.VirtualService) bool {
		return vs.Key() == r.VirtualService.Key()
	})
}

func (s server) location() string {
	if s.pod.Placeholder() {
		return "the namespace of its gateway, which is assumed to be " + s.pod.Namespace
	}
	return "namespace " + s.pod.Namespace
}

// uses reports whether the server applies a route to the hosts that both have.
func (s server) uses(r *route) bool {
	redirects := s.HTTPSRedirect() && !s.Protocol.IsTLS()
	matchesListener := s.routeType() == r.scheme && r.appliesToPort(int(s.Spec.GetPort().GetNumber()))
	return !redirects && matchesListener && s.imports(r)
}

// routeType returns the type of routes that the server uses.
func (s server) routeType() dataplane.Scheme {
	switch {
	case s.HTTP():
		return dataplane.HTTP
	case s.Passthrough():
		return dataplane.TLS
	}
	return dataplane.TCP
}

// isInternal reports whether a host is for clients inside the mesh. Their proxies can route it through a gateway, as for egress.
func isInternal(view *mesh.View, host string) bool {
	name, namespace, _ := strings.Cut(strings.TrimSuffix(host, ".svc"), ".")
	return view.OfCluster(host) || len(view.ServicesByHost(host))+len(view.ServicesByHost(view.KubernetesHost(name, namespace))) > 0
}

func (c *checker) checkAtGateway(r *route) *Failure {
	if isInternal(r.view, r.host) {
		return nil
	}
	examples := c.gatewayRequests(r)
	if len(examples) == 0 {
		return c.notApplied(r, c.whyUnbound(r))
	}
	for _, backend := range r.backends {
		uses := func(p *dataplane.Path) bool {
			endsAtGateway := p.Outcome.Failed() && p.Backend().Host == "" && p.Outcome.Reason != dataplane.NoRoute
			return endsAtGateway || p.FailsAtPicker() || leadsTo(p, backend)
		}
		if f := c.allFail(examples, target{accepts: r.accepts, uses: uses}); f != nil {
			return f
		}
	}
	return nil
}

// gatewayRequests returns an example for each way in which an external client can reach a route.
func (c *checker) gatewayRequests(r *route) (examples []dataplane.Request) {
	for _, s := range c.servers()[r.gateway] {
		host := s.hostFor(r)
		forProxies := s.AutoPassthrough() || s.Spec.GetTls().GetMode() == networking.ServerTLSSettings_ISTIO_MUTUAL
		if host == "" || forProxies || !s.uses(r) {
			continue
		}
		request := c.example(r)
		request.Host = exampleHost(host)
		examples = append(examples, c.throughServer(request, s)...)
	}
	return examples
}

// throughServer returns a request for each Service port that leads to a server.
func (c *checker) throughServer(r dataplane.Request, s server) (examples []dataplane.Request) {
	r.Source = s.pod.Source()
	r.Source.Address = calls.Caller
	mode := s.Spec.GetTls().GetMode()
	r.Certificate = mode == networking.ServerTLSSettings_MUTUAL || mode == networking.ServerTLSSettings_OPTIONAL_MUTUAL
	r.Subject = cmp.Or(s.Spec.GetTls().GetSubjectAltNames()...)
	add := func(entry dataplane.Entry, port int, tls bool) {
		request := r
		request.Entry, request.Port = entry, port
		if tls && s.HTTP() {
			request.Scheme = dataplane.HTTPS
		} else if tls {
			request.Scheme = dataplane.TLS
		}
		if !s.Passthrough() {
			request = c.AsBackendProtocol(request)
		}
		examples = append(examples, request)
	}
	for _, point := range c.EntryPoints(s.pod) {
		if point.TargetPort == s.Port {
			add(point.Entry, point.Port, s.Protocol.IsTLS() || c.Balancer(s.pod, &point).RequiresTLS())
		}
	}
	if len(examples) == 0 {
		add(dataplane.Entry{PodAddress: s.pod.Placeholder()}, s.Port, s.Protocol.IsTLS())
	}
	return examples
}

// notApplied returns nil for the zero cause.
func (c *checker) notApplied(r *route, cause result.Cause) *Failure {
	if cause.Text == "" {
		return nil
	}
	f := c.untraced(r)
	f.Reason, f.Cause = RouteNotApplied, cause
	return f
}

// whyUnbound explains why none of a VirtualService's gateways serves the host of a route. The cause is zero if one might.
func (c *checker) whyUnbound(r *route) (cause result.Cause) {
	vs := r.VirtualService
	gateways := inventory.GatewaysOf(vs)
	if vs.MadeOf != nil || inventory.VariableHost(c.Mesh.Snapshot, vs.Key(), gateways...) != "" {
		return cause
	}
	if slices.Contains(gatewaysOf(vs), meshGateway) && len(publicHosts(r)) > 1 { // this host can be an alias for sidecars
		return cause
	}
	for _, key := range gateways {
		own := c.whyNotServed(r, key)
		if own.Text == "" {
			return own
		}
		cause = cmp.Or(cause, own)
	}
	return cause
}

func publicHosts(r *route) []string {
	return slices.DeleteFunc(slices.Clone(r.VirtualService.Spec.GetHosts()), func(host string) bool { return isInternal(r.view, host) })
}

func (c *checker) whyNotServed(r *route, gateway snapshot.Key) (cause result.Cause) {
	name, own := gateway.Namespace+"/"+gateway.Name, r.VirtualService.Ref()
	if len(c.servers()[name]) == 0 && c.IsAbsentGateway(gateway) {
		return result.Cause{Object: own, Field: "spec.gateways", Text: "Gateway " + name + " does not exist"}
	}
	for _, s := range c.servers()[name] {
		switch {
		case s.hostFor(r) != "" && !r.appliesToPort(int(s.Spec.GetPort().GetNumber())) && !r.appliesToPort(s.Port):
			cause = result.Cause{Object: own, Field: r.field, Text: "no server for host " + r.host + " has the port that the route matches"}
		case s.hostFor(r) != "" && s.imports(r):
			return result.Cause{}
		case s.hostFor(r) != "":
			cause = result.Cause{Object: own, Field: "spec.exportTo", Text: "the route is not exported to " + s.location()}
		default:
			text := "no server accepts host " + r.host + " from namespace " + own.Namespace
			cause = cmp.Or(cause, result.Cause{Object: s.Gateway.Ref(), Field: "spec.servers", Text: text})
		}
	}
	return cause
}
