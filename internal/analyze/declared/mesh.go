package declared

import (
	"cmp"
	"maps"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// maxClients limits the workloads that try one route inside the mesh.
const maxClients = 32

// checkInMesh reports a route that works for no client. Such a route does not declare who may use it, so a denial is no failure.
func (c *checker) checkInMesh(r *route) *Failure {
	if !isInternal(r.view, r.host) {
		return c.notApplied(r, c.whyNotPublished(r))
	}
	examples := c.meshRequests(r)
	for _, backend := range r.backends {
		var first *Failure
		for _, request := range examples {
			f, mayWork := c.tryInMesh(r, request, backend)
			if mayWork {
				first = nil
				break
			}
			first = cmp.Or(first, f)
		}
		if first != nil {
			return first
		}
	}
	return nil
}

// tryInMesh returns neither a failure nor mayWork if the request shows nothing about the route.
func (c *checker) tryInMesh(r *route, request dataplane.Request, backend *networking.Destination) (f *Failure, mayWork bool) {
	paths, _ := c.Trace(request) // the client is a pod of this mesh
	client, worst := c.Pod(request.Source), dataplane.Worst(paths)
	for i := range paths {
		p := &paths[i]
		if !leadsTo(p, backend) {
			continue
		}
		if !p.Outcome.Failed() || p.IsDenied() || isDeliberate(p) || c.isUnproven(p) {
			return nil, true
		}
		f = &Failure{Request: request, Client: client, Paths: paths}
	}
	if f != nil {
		return f, false
	}
	alsoForGateways := len(gatewaysOf(r.VirtualService)) > 1
	if r.scheme != dataplane.HTTP || alsoForGateways || worst.UsesRouteOf(r.VirtualService) || worst.Outcome.Fate == dataplane.Unknown {
		return nil, true
	}
	if cause := c.whyBypassed(r, worst); cause.Text != "" {
		return &Failure{Request: request, Client: client, Reason: RouteNotApplied, Cause: cause}, false
	}
	return nil, false
}

// whyBypassed explains why a request to the host of an HTTP route uses no route of its resource. The cause can be zero.
func (c *checker) whyBypassed(r *route, p *dataplane.Path) result.Cause {
	for _, other := range c.routes {
		if other.inMesh && other.host == r.host && p.UsesRouteOf(other.VirtualService) {
			return result.Cause{Object: other.object, Text: "this resource has the same host, and proxies inside the mesh use only one of the two"}
		}
	}
	usesEnvoy := slices.ContainsFunc(p.Steps, func(s *dataplane.Step) bool { return s.Envoy != nil })
	usesZtunnel := slices.ContainsFunc(p.Steps, func(s *dataplane.Step) bool { return s.Route != nil && s.Route.Waypoint == nil })
	if svc := c.Destination(p); svc != nil && !svc.Placeholder() && usesZtunnel && !usesEnvoy {
		return result.Cause{Object: svc.Ref(), Text: "the Service has no waypoint, and ztunnel does not apply routes"}
	}
	return result.Cause{}
}

// whyNotPublished recognizes a route for a Gateway's host that lacks spec.gateways. The cause can be zero.
func (c *checker) whyNotPublished(r *route) result.Cause {
	isPublished := func(other *route) bool {
		return !other.inMesh && other.host == r.host && other.conditions == r.conditions
	}
	spec := r.VirtualService.Spec
	if len(spec.GetGateways()) > 0 || len(publicHosts(r)) < len(spec.GetHosts()) || slices.ContainsFunc(c.routes, isPublished) {
		return result.Cause{}
	}
	namesHost := func(pattern string) bool { return pattern != "*" && hostname.Within(r.host, pattern) }
	if slices.ContainsFunc(r.view.Services, func(svc *mesh.Service) bool { return hostname.Overlap(svc.Host, r.host) }) {
		return result.Cause{}
	}
	for _, name := range slices.Sorted(maps.Keys(c.servers())) {
		for _, s := range c.servers()[name] {
			if !s.Gateway.Placeholder() && slices.ContainsFunc(s.HostsFor(r.object.Namespace), namesHost) {
				return result.Cause{Object: r.object, Field: "spec.gateways", Text: nameOf(s.Gateway.Ref()) + " serves this host, but is not listed"}
			}
		}
	}
	return result.Cause{}
}

// meshRequests returns an example for each likely client of a route, and for each port of its host.
func (c *checker) meshRequests(r *route) (examples []dataplane.Request) {
	request := c.example(r)
	for _, client := range c.clientsOf(r) {
		for _, svc := range r.view.ServicesByHost(r.host) {
			for _, port := range svc.Ports {
				carriesRoute := port.Protocol.IsAuto() || port.Protocol.IsHTTP() == (r.scheme == dataplane.HTTP)
				if carriesRoute && port.Protocol != mesh.UDP && r.appliesToPort(port.Number) {
					request.Source, request.Port = client.Source(), port.Number
					examples = append(examples, request)
				}
			}
		}
	}
	return examples
}

// clientsOf returns one pod of each workload that a route applies to, starting with the route's namespace.
func (c *checker) clientsOf(r *route) []*dataplane.Pod {
	var near, far []*dataplane.Pod
	vs, seen := r.VirtualService, map[[2]string]bool{}
	for _, pod := range c.Pods() {
		isNear, workload := pod.Namespace == vs.Namespace, [2]string{pod.Namespace, pod.Workload()}
		isExported := slices.ContainsFunc(vs.ExportTo, func(to string) bool { return to == "*" || to == pod.Namespace || to == "." && isNear })
		isClient := pod.InMesh() && !pod.IsGateway() && !pod.IsWaypoint() && !idle.MayBeRetired(pod.Pod)
		if seen[workload] || !isClient || !isExported || !routespec.SelectsSource(r.Conditions, pod.Namespace, pod.Labels) {
			continue
		}
		seen[workload] = true
		if isNear {
			near = append(near, pod)
		} else {
			far = append(far, pod)
		}
	}
	return slices.Concat(near[:min(len(near), maxClients/2)], far[:min(len(far), maxClients/2)])
}
