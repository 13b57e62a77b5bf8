package route

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// replicaCache shares the sizes of virtual hosts between the clusters that run the same workload. In another cluster,
// only the domains that are cluster IPs differ. Scopes are projected by namespace, so the cache covers one namespace.
type replicaCache struct {
	namespace string
	routes    map[replicaKey]*replicaRoute // nil for a route whose virtual hosts compete for a domain
}

type replicaKey struct {
	scope    scope.Key
	name     string
	attempts bool
}

// replicaRoute has the virtual hosts of a route configuration without their addresses.
type replicaRoute struct {
	services []*scope.Service // of each virtual host; nil if it has none
	bytes    []int64          // of each virtual host
	names    map[string]bool  // the other domains that an address could equal
	routed   []result.Contribution
	origins  []result.ReasonID
	objects  result.EnvoyObjects
}

// replicaHosts returns the size of a route's virtual hosts and their origins, based on the same route in another cluster.
// It returns a nil Fan if the virtual hosts have to be built.
func (b *Builder) replicaHosts(
	s *scope.Scope, p *mesh.Proxy, r routeName, out *result.Resource,
) (int64, *run.Fan, []result.ReasonID) {
	if !b.View.Multicluster() || r.port == 0 {
		return 0, nil, nil
	}
	if e := s.EgressFor(r.port, r.name); e == nil || servesAllPorts(e) { // its domains also include ports
		return 0, nil, nil
	}
	cache := &b.routes.replicas
	if cache.routes == nil || cache.namespace != p.Namespace {
		*cache = replicaCache{namespace: p.Namespace, routes: map[replicaKey]*replicaRoute{}}
	}
	key := replicaKey{s.Key.WithoutLocation(), r.name, b.routes.current.attempts}
	known, found := cache.routes[key]
	if !found {
		known = b.newReplicaRoute(p, r)
		cache.routes[key] = known
	}
	if known == nil {
		return 0, nil, nil
	}
	sizes, taken := slices.Clone(known.bytes), make(map[string]bool, len(known.bytes))
	for i, svc := range known.services {
		for _, domain := range addressDomains(p, svc, r.port) {
			if taken[domain] || known.names[domain] {
				return 0, nil, nil
			}
			taken[domain] = true
			sizes[i] += envoy.FieldBytes(int64(len(domain)))
		}
	}
	last := []virtualHost{b.lastResort(s, p)}
	out.Objects, out.Contributions = known.objects, known.routed
	out.Objects.Add(objectsOf(last))
	sum, fan := b.virtualHostPartBytes(&last[0]), &run.Fan{}
	for i, svc := range known.services {
		bytes := envoy.FieldBytes(sizes[i])
		sum += bytes
		if svc != nil {
			b.Fans.Add(fan, b.ServiceID(s, svc.Host), bytes)
		}
	}
	return sum, b.Fans.Done(fan), slices.Clone(known.origins)
}

func (b *Builder) newReplicaRoute(p *mesh.Proxy, r routeName) *replicaRoute {
	hosts := b.portHosts(r)
	if b.routes.current.lost[r.port] {
		return nil
	}
	out := &replicaRoute{names: map[string]bool{}, origins: b.originsOf(hosts), objects: objectsOf(hosts), routed: b.hostContributions(hosts)}
	for i := range hosts {
		vh := &hosts[i]
		bytes, addresses := b.virtualHostBytes(vh), addressDomains(p, vh.service, r.port)
		for _, domain := range vh.domains {
			switch lower := strings.ToLower(domain); {
			case slices.Contains(addresses, lower):
				bytes -= envoy.FieldBytes(int64(len(domain)))
			case strings.IndexAny(lower, "[0123456789") == 0:
				out.names[lower] = true
			}
		}
		out.services, out.bytes = append(out.services, vh.service), append(out.bytes, bytes)
	}
	return out
}

// addressDomains returns a service's addresses as lowercase domains of the route for one port.
func addressDomains(p *mesh.Proxy, svc *scope.Service, routePort int) (domains []string) {
	if svc == nil {
		return nil
	}
	for _, address := range routeAddresses(p, svc, routePort) {
		domains = append(domains, strings.ToLower(domainHost(address)))
	}
	return domains
}
