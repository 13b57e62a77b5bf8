package dataplane

import (
	"hash/maphash"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// RegisteredServices returns the services in istiod's registry that a lowercase name refers to,
// after applying the client's DNS search path.
func RegisteredServices(client *mesh.Proxy, name string) []*mesh.Service {
	name, view := strings.TrimSuffix(name, "."), client.View
	if found := view.ServicesByHost(name); len(found) > 0 {
		return found
	}
	for _, suffix := range []string{"." + client.Namespace + ".svc.", ".svc.", "."} {
		if found := view.ServicesByHost(name + suffix + view.Domain); len(found) > 0 {
			return found
		}
	}
	return nil
}

// PreferredService selects the service whose address clients get when several have the same host:
// the Kubernetes Service, or otherwise the first one with the port. It returns nil for an empty list.
func PreferredService(services []*mesh.Service, port int) *mesh.Service {
	if len(services) == 0 {
		return nil
	}
	i := slices.IndexFunc(services, func(svc *mesh.Service) bool { return svc.Kubernetes })
	if i < 0 {
		i = slices.IndexFunc(services, func(svc *mesh.Service) bool { return svc.Port(port) != nil })
	}
	return services[max(i, 0)]
}

// registry indexes the host patterns of one control plane.
type registry struct {
	wildcards map[string]*mesh.Service // the first service for each lowercase suffix
	tcpRoutes []tcpRoute
	claims    addressClaims

	variablePrincipals bool   // a policy names a client with the placeholder of a variable
	hosts              uint64 // digest of all hosts
}

func (n *Network) registry(view *mesh.View) *registry {
	if known := n.registries[view]; known != nil {
		return known
	}
	r := &registry{tcpRoutes: tcpRoutesOf(view), claims: indexClaims(view), wildcards: map[string]*mesh.Service{}}
	r.variablePrincipals = slices.ContainsFunc(namedClients(view, nil), clientPattern.hasVariable)
	for _, svc := range view.Services {
		r.hosts += maphash.String(seed, svc.Host)
		suffix, isWildcard := strings.CutPrefix(strings.ToLower(svc.Host), "*")
		if isWildcard && r.wildcards[suffix] == nil {
			r.wildcards[suffix] = svc
		}
	}
	n.registries[view] = r
	return r
}

// wildcardFor returns the service with the longest wildcard that matches a lowercase host, or nil.
func (r *registry) wildcardFor(host string) *mesh.Service {
	for start := range len(host) + 1 {
		if svc := r.wildcards[host[start:]]; svc != nil {
			return svc
		}
	}
	return nil
}

// tcpRoute is a TCP or TLS route of a VirtualService.
type tcpRoute struct {
	hosts        []string
	destinations []*networking.RouteDestination
}

func tcpRoutesOf(view *mesh.View) (routes []tcpRoute) {
	for _, vs := range view.VirtualServices {
		for _, route := range vs.Spec.GetTcp() {
			routes = append(routes, tcpRoute{vs.Spec.GetHosts(), route.GetRoute()})
		}
		for _, route := range vs.Spec.GetTls() {
			routes = append(routes, tcpRoute{vs.Spec.GetHosts(), route.GetRoute()})
		}
	}
	return routes
}

// hasTCPRouteTo reports whether a TCP or TLS route for a host leads to a backend, possibly through an ExternalName Service.
func (n *Network) hasTCPRouteTo(client *Pod, host string, backend Backend) bool {
	isBackend := func(d *networking.RouteDestination) bool {
		names := n.namesOf(client, strings.ToLower(d.GetDestination().GetHost()), backend.Port)
		return slices.ContainsFunc(names, func(name string) bool { return matchesAny(name, []string{backend.Host}) })
	}
	return slices.ContainsFunc(n.registry(client.view).tcpRoutes, func(route tcpRoute) bool {
		return matchesAny(host, route.hosts) && slices.ContainsFunc(route.destinations, isBackend)
	})
}

func matchesAny(host string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return hostname.Within(host, strings.ToLower(pattern)) })
}

// capturedByOtherHost reports whether a client's sidecar sent a connection to a different host,
// although no route asks for that. A TCP service without an address captures its whole port.
func (n *Network) capturedByOtherHost(step *Step) bool {
	f := step.Flow
	if f.Via != calls.Outbound || !step.Envoy.Upstream.Connection || f.Request.Host == "" || literalAddress(f.Request.Host).IsValid() {
		return false
	}
	backend := step.Backend()
	host := strings.ToLower(f.Request.Host)
	if backend.Host == "" || backend.Host == host || step.Envoy.Upstream.Endpoints[0].Address == f.Destination {
		return false
	}
	if step.usesEgressProxy() {
		return false
	}
	server, _, _ := strings.Cut(step.Envoy.Upstream.Endpoints[0].Name, ":")
	return !slices.ContainsFunc(n.namesOf(f.At, host, f.Request.Port), func(name string) bool {
		return name == server || literalAddress(name).IsValid() || matchesAny(name, []string{backend.Host}) ||
			n.hasTCPRouteTo(f.At, name, backend)
	})
}

// namesOf returns a host, the targets of the ExternalName Services that it leads through, and the
// hosts under which istiod registers any of them.
func (n *Network) namesOf(client *Pod, host string, port int) (names []string) {
	for range maxAliases {
		answer := n.In(client.Cluster).lookup(client, host, port)
		if names = append(names, host); answer.Registered != nil {
			names = append(names, answer.Registered.Host)
		}
		if answer.Service == nil || !answer.Service.IsAlias() {
			break
		}
		host = strings.ToLower(strings.TrimSuffix(answer.Service.Spec.ExternalName, "."))
	}
	return names
}
