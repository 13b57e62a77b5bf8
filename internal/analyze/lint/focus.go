package lint

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// focus limits the expensive checks of a comparison to the surroundings of changed HTTP routes and AuthorizationPolicies.
// A skipped check has the same findings on both sides, and none of them is on a resource in focus. A nil focus skips nothing.
type focus struct {
	impact     *dataplane.Impact
	namespaces []string              // whose AuthorizationPolicies are in focus
	routes     map[snapshot.Key]bool // the VirtualServices and Gateway API routes in focus
	hosts      []string              // theirs, those of their destinations, and those from addSurroundings
	neighbors  map[snapshot.Key]bool // the VirtualServices that name one of the hosts
	// applications reports that the Services and workloads of the namespaces are also in focus.
	applications bool
	// relayed reports that a gateway is in one of the namespaces, so that its policies can stop requests to any host.
	relayed      bool
	rerouted     []string                  // the hosts, and the others that the neighbors name
	skippedRules map[*destinationRule]bool // see skipsHandshakes
}

// applicationKinds often share a file with routes and policies. An unchanged resource of these kinds can be blamed only for
// requests from or to its namespace or, if it is a DestinationRule, to its host.
var applicationKinds = []string{
	"Namespace", "ServiceAccount", "Service", "EndpointSlice", "Pod", "Deployment", "ReplicaSet", "StatefulSet", "DaemonSet",
	"DestinationRule", "PeerAuthentication",
}

// newFocus covers the changed resources and the others in their files, because diff also lists the old findings of those.
// It returns nil if any of them can affect more than a focus covers.
func newFocus(before, after *Pass, edited edits.List) *focus {
	changed := edited.Changed
	if !edited.Complete || len(changed) == 0 {
		return nil
	}
	f := &focus{routes: map[snapshot.Key]bool{}, neighbors: map[snapshot.Key]bool{}, skippedRules: map[*destinationRule]bool{}}
	places := map[result.Ref]bool{}
	for i, object := range changed {
		if i+1 == len(changed) || objectKey(changed[i+1]) != objectKey(object) { // an edited resource is listed at its place in the head
			places[placeOf(object)] = true
		}
	}
	objects, surroundings := slices.Clone(changed), map[snapshot.Key]bool{}
	for i := range after.Audit.Objects {
		if object := after.Audit.Objects[i].Ref; places[placeOf(object)] {
			objects = append(objects, object)
		}
	}
	for i, object := range objects {
		switch {
		case object.Kind == "AuthorizationPolicy":
			f.namespaces = append(f.namespaces, object.Namespace)
		case edits.KeptBy[object.Kind] == edits.ByRoute:
			f.routes[objectKey(object)] = true
		case i >= len(changed) && slices.Contains(applicationKinds, object.Kind):
			f.namespaces, surroundings[objectKey(object)] = append(f.namespaces, cmp.Or(object.Namespace, object.Name)), true
		default:
			return nil
		}
	}
	slices.Sort(f.namespaces)
	f.namespaces = slices.Compact(f.namespaces)
	if f.applications = len(surroundings) > 0; f.applications {
		f.addSurroundings(after, surroundings)
	}
	// The clients of a DYNAMIC_DNS service enforce the policies of its namespace.
	dynamic := func(v *mesh.View) bool { return slices.ContainsFunc(v.Services, v.DynamicWildcard) }
	if slices.ContainsFunc(after.Mesh.Views, dynamic) || !f.addHosts(before, changed) || !f.addHosts(after, changed) {
		return nil
	}
	f.addNeighbors(before, after)
	f.relayed = slices.ContainsFunc(after.gatewayGroups, func(g *result.Group) bool { return slices.Contains(f.namespaces, g.Namespace) })
	if f.impact = dataplane.NewImpact(before.Ways.Network(), after.Ways.Network(), edited, f.namespaces...); f.impact == nil {
		return nil
	}
	return f
}

func (f *focus) addNeighbors(passes ...*Pass) {
	f.rerouted = slices.Clone(f.hosts)
	for _, p := range passes {
		for _, view := range p.Mesh.Views {
			for _, vs := range view.VirtualServices {
				if named := namedHosts(view, vs.Namespace, vs.Spec); overlap(named, f.hosts) {
					f.neighbors[objectKey(vs.Ref())], f.rerouted = true, append(f.rerouted, named...)
				}
			}
		}
	}
	slices.Sort(f.rerouted)
	f.rerouted = slices.Compact(f.rerouted)
}

// addSurroundings adds the hosts of the namespaces in focus and of the listed DestinationRules, and the hosts that are routed to them.
func (f *focus) addSurroundings(p *Pass, listed map[snapshot.Key]bool) {
	var routed []string
	for _, view := range p.Mesh.Views {
		for _, svc := range view.Services {
			if slices.Contains(f.namespaces, svc.Namespace) {
				f.hosts = append(f.hosts, strings.ToLower(svc.Host))
				for _, alias := range svc.Aliases {
					f.hosts = append(f.hosts, strings.ToLower(alias.Host))
				}
			}
		}
		for _, rule := range view.DestinationRules {
			if listed[objectKey(rule.Ref())] {
				f.hosts = append(f.hosts, strings.ToLower(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)))
			}
		}
		for _, vs := range view.VirtualServices {
			if named := namedHosts(view, vs.Namespace, vs.Spec); overlap(named, f.hosts) {
				routed = append(routed, named[:len(vs.Spec.GetHosts())]...)
			}
		}
	}
	f.hosts = append(f.hosts, routed...)
}

// routesByHost is false for delegation, and for TCP and TLS routes, which compete for a port regardless of their hosts.
func routesByHost(spec *networking.VirtualService) bool {
	delegates := slices.ContainsFunc(spec.GetHttp(), func(r *networking.HTTPRoute) bool { return r.GetDelegate() != nil })
	return !delegates && len(spec.GetHosts()) > 0 && !routespec.RoutesConnections(spec)
}

// routesByAddress reports whether the TCP and TLS routes of a VirtualService are only in the listeners for its Services' cluster IPs.
func routesByAddress(view *mesh.View, vs *snapshot.Config[*networking.VirtualService]) bool {
	spec := vs.Spec
	sharesAddress := func(host string) bool {
		services := view.ServicesByHost(view.ResolveHost(host, vs.Namespace))
		return len(services) != 1 || !services[0].Kubernetes || services[0].Headless() || services[0].Resolution == mesh.Alias
	}
	hasSubnets := slices.ContainsFunc(spec.GetTcp(), func(r *networking.TCPRoute) bool {
		return slices.ContainsFunc(r.GetMatch(), func(m *networking.L4MatchAttributes) bool { return len(m.GetDestinationSubnets()) > 0 })
	}) || slices.ContainsFunc(spec.GetTls(), func(r *networking.TLSRoute) bool {
		return slices.ContainsFunc(r.GetMatch(), func(m *networking.TLSMatchAttributes) bool { return len(m.GetDestinationSubnets()) > 0 })
	})
	bindsPorts := slices.ContainsFunc(view.Sidecars, func(s *snapshot.Config[*networking.Sidecar]) bool {
		return slices.ContainsFunc(s.Spec.GetEgress(), func(e *networking.IstioEgressListener) bool { return e.GetPort() != nil })
	})
	return len(spec.GetHosts()) > 0 && len(spec.GetHttp())+len(spec.GetGateways()) == 0 && !hasSubnets && !bindsPorts &&
		!slices.ContainsFunc(spec.GetHosts(), sharesAddress)
}

// addHosts returns false if a VirtualService in focus can affect hosts that it does not name.
func (f *focus) addHosts(p *Pass, changed []result.Ref) bool {
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if vs.MadeOf != nil && routespec.ComesFrom(vs, f.routes) {
				f.hosts = append(f.hosts, namedHosts(view, vs.Namespace, vs.Spec)...)
			}
		}
	}
	for key := range f.routes {
		vs := snapshot.Find(p.Mesh.Snapshot.VirtualServices, key)
		if vs == nil || key.Kind != vs.Kind {
			continue
		}
		isChanged := slices.ContainsFunc(changed, func(object result.Ref) bool { return objectKey(object) == key })
		for _, view := range p.Mesh.Views {
			if !routesByHost(vs.Spec) && (isChanged || !routesByAddress(view, vs)) {
				return false
			}
			f.hosts = append(f.hosts, namedHosts(view, vs.Namespace, vs.Spec)...)
		}
	}
	slices.Sort(f.hosts)
	f.hosts = slices.Compact(f.hosts)
	return true
}

// namedHosts returns the hosts and the destinations of a VirtualService. A route can make a Sidecar import its destinations.
func namedHosts(view *mesh.View, namespace string, spec *networking.VirtualService) []string {
	hosts := slices.Clone(spec.GetHosts())
	for _, to := range routespec.Destinations(spec) {
		hosts = append(hosts, to.GetHost())
	}
	for i, host := range hosts {
		hosts[i] = strings.ToLower(view.ResolveHost(host, namespace))
	}
	return hosts
}

// overlap reports whether any host of one list overlaps any of the other.
func overlap(hosts, others []string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return hostname.Overlap(host, other) })
	})
}

// skipsPolicy reports whether the servers of a policy have the same policies on both sides.
func (f *focus) skipsPolicy(view *mesh.View, policy *authorizationPolicy) bool {
	return f != nil && policy.Namespace != view.RootNamespace && !slices.Contains(f.namespaces, policy.Namespace)
}

// skipsRoutes reports whether the dead ends of a virtual host or a filter chain are the same on both sides.
// The policies of a gateway can deny a request before it reaches a dead end.
func (f *focus) skipsRoutes(proxyKind string, part *result.Part) bool {
	return f != nil && (proxyKind == result.Sidecar || len(f.namespaces) == 0) &&
		(len(f.routes) == 0 && !f.applications || part.By.Kind == "VirtualService" && len(part.From) == 0 && !f.neighbors[objectKey(part.By)])
}

// skipsService reports whether the requests to a service port take the same paths on both sides, past no resource in focus.
func (f *focus) skipsService(client *mesh.Proxy, host string, port int) bool {
	return f != nil && (!f.applications || !slices.Contains(f.namespaces, client.Namespace)) && !overlap([]string{host}, f.hosts) &&
		f.impact.Spares(host, port)
}

// skipsHandshakes reports whether the same clients connect to the host of a DestinationRule on both sides, to the same servers.
func (f *focus) skipsHandshakes(view *mesh.View, rule *destinationRule) bool {
	if f == nil || f.relayed {
		return false
	}
	skips, known := f.skippedRules[rule]
	if !known {
		host := strings.ToLower(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace))
		services := view.ServicesByHost(host)
		skips = len(services) == 1 && len(services[0].Aliases) == 0 && !hostname.IsWildcard(host) && !overlap([]string{host}, f.rerouted) &&
			!slices.ContainsFunc(services[0].Ports, func(port mesh.Port) bool { return !f.impact.Spares(host, port.Number) })
		f.skippedRules[rule] = skips
	}
	return skips
}

// suffices reports whether the findings of two focused passes differ only on resources in focus.
// On any other resource, a skipped finding could hide a new one, or be hidden by it.
func (f *focus) suffices(before, after *Pass) bool {
	type outline struct {
		findingPlace
		severity          result.Severity
		general           int
		fallback, touches bool
	}
	outside := func(p *Pass) map[outline]int {
		all := map[outline]int{}
		for _, found := range p.findings {
			object := found.Object
			if f.routes[objectKey(object)] || object.Kind == "AuthorizationPolicy" && slices.Contains(f.namespaces, object.Namespace) {
				continue
			}
			all[outline{placeOfFinding(found), found.Severity, found.general, found.fallback, len(found.touched) > 0}]++
		}
		return all
	}
	return maps.Equal(outside(before), outside(after))
}
