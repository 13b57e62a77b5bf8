package route

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/xds/run"
)

// Alike is what the route configurations of scopes that are alike share. The zero
// value is ready to use.
type Alike struct {
	hosts  map[commonHostsKey]*commonHosts // nil if each namespace needs its own list
	edited map[editedListKey]*result.Resource
}

type commonHostsKey struct {
	name     string // of the route configuration
	suffix   string // of the cluster's DNS domain
	attempts bool
}

// commonHosts are the virtual hosts for a port in a namespace that has no services. Any other
// namespace overrides those of its own services, which also have short names there (RDS-6).
type commonHosts struct {
	hosts     []virtualHost
	dnsDomain string // that they were built for
	lost      bool   // see domainNames.lost

	// resource is the route configuration without overrides. Its parts, size and message are set on first use.
	resource result.Resource
	sum      int64    // of the virtual hosts' bytes
	fan      *run.Fan // without rest

	own   map[string][]int // sorted positions, by the namespace whose proxies know a host by its short name
	taken map[int32]int    // position by domain, in lower case
	known map[int32]bool   // domains that are some service's own name
}

// overriddenHost is a virtual host with the short names of one namespace.
type overriddenHost struct {
	position int // in commonHosts.hosts
	host     virtualHost
}

// noNamespace is not a valid name, so no service has a short name in it.
const noNamespace = "?"

// hostsInCommon returns the virtual hosts that the current scope shares for a port, and the overrides of its namespace.
// It returns nil if the scope needs its own list.
func (b *Builder) hostsInCommon(r routeName) (*commonHosts, []overriddenHost) {
	current := &b.routes.current
	namespace, suffix, _ := strings.Cut(current.proxy.Domain, ".svc.")
	hasShortNames := namespace != "" && suffix != ""
	if !hasShortNames || r.port == 0 || r.sniffed || current.alike == nil || b.Rec.Explains() {
		return nil, nil
	}
	key := commonHostsKey{r.name, suffix, current.attempts}
	common, isBuilt := current.alike.hosts[key]
	if !isBuilt {
		common = b.buildCommonHosts(r, noNamespace+".svc."+suffix)
		if current.alike.hosts == nil {
			current.alike.hosts = map[commonHostsKey]*commonHosts{}
		}
		current.alike.hosts[key] = common
	}
	if common == nil {
		return nil, nil
	}
	overrides, ok := b.overridesOf(common, r.port, namespace)
	if !ok {
		return nil, nil
	}
	current.lost[r.port] = current.lost[r.port] || common.lost
	return common, overrides
}

// buildCommonHosts returns nil if short names can change more than the domains of their virtual hosts.
func (b *Builder) buildCommonHosts(r routeName, dnsDomain string) *commonHosts {
	names, s := &b.routes.names, b.routes.current.scope
	e := s.EgressFor(r.port, r.name)
	if e == nil || servesAllPorts(e) {
		return nil
	}
	hosts := b.buildHosts(b.listenerIndexOf(e), r.port, dnsDomain, nil)
	if names.omitsService {
		return nil
	}
	c := &commonHosts{
		hosts: hosts, dnsDomain: dnsDomain, lost: names.lost,
		own: map[string][]int{}, taken: make(map[int32]int, 3*len(hosts)), known: make(map[int32]bool, len(hosts)),
		resource: result.Resource{
			Name: r.name, Objects: objectsOf(hosts), Because: b.originsOf(hosts), Contributions: slices.Clip(b.hostContributions(hosts)),
		},
	}
	if b.Brief {
		c.sum, c.fan = b.sumOf(s, hosts)
	}
	c.taken[names.id("*")] = len(hosts) // the last resort's; it is also the short name of a wildcard for a namespace
	for i := range hosts {
		for _, d := range hosts[i].domains {
			c.taken[names.id(strings.ToLower(d))] = i
		}
		if svc := hosts[i].service; svc != nil {
			c.known[names.id(b.hostKey(svc.Host))] = true
			c.addShortName(b.hostKey(svc.Host), i)
			for _, alias := range svc.Aliases { // An ExternalName Service has a short name in its own namespace.
				c.addShortName(alias.Host, i)
			}
		}
	}
	return c
}

func (c *commonHosts) addShortName(host string, position int) {
	namespace := shortNamespace(host)
	if own := c.own[namespace]; len(own) == 0 || own[len(own)-1] != position {
		c.own[namespace] = append(own, position)
	}
}

// shortNamespace is the namespace whose proxies may use the first label alone.
func shortNamespace(host string) string {
	_, own, _ := strings.Cut(host, ".")
	own, _, _ = strings.Cut(own, ".svc.")
	return own
}

// overridesOf adds short names to the virtual hosts of a namespace's services. It returns false if a short name
// collides with another domain, because the order of all virtual hosts then decides which one keeps it.
func (b *Builder) overridesOf(c *commonHosts, port int, namespace string) (overrides []overriddenHost, ok bool) {
	p := b.routes.current.proxy
	claimed := map[int32]bool{}
	for _, position := range c.own[namespace] {
		vh := c.hosts[position]
		own, usual := b.expand(p, p.Domain, vh.service, port, port), b.expand(p, c.dnsDomain, vh.service, port, port)
		var domains []string
		for i, id := range own.lower {
			owner, isTaken := c.taken[id]
			isShortName := !slices.Contains(usual.lower, id)
			if !isShortName && (!isTaken || owner != position) {
				continue // the virtual host lacks this domain in every namespace
			}
			if isShortName && isTaken || claimed[id] || own.exact[i] >= 0 && c.known[own.exact[i]] {
				return nil, false
			}
			claimed[id] = true
			domains = append(domains, own.domains[i])
		}
		vh.domains, vh.sorted = own.domains, own.sorted // sharedHost recognizes this list
		if len(domains) < len(own.domains) {
			vh.domains, vh.sorted = domains, envoy.SortedSet(domains)
		}
		overrides = append(overrides, overriddenHost{position, vh})
	}
	return overrides, true
}

// sumOf is the bytes and the fan of virtual hosts.
func (b *Builder) sumOf(s *scope.Scope, hosts []virtualHost) (int64, *run.Fan) {
	sum, fan := int64(0), &run.Fan{}
	for i := range hosts {
		bytes := b.virtualHostPartBytes(&hosts[i])
		sum += bytes
		if svc := hosts[i].service; svc != nil {
			b.Fans.Add(fan, b.ServiceID(s, svc.Host), bytes)
		}
	}
	return sum, b.Fans.Done(fan)
}

// briefRoute is SidecarRoute without parts, with what they would add up to.
func (b *Builder) briefRoute(s *scope.Scope, p *mesh.Proxy, r routeName) *result.Resource {
	out := &result.Resource{Name: r.name, Bytes: int64(proto.Size(sidecarConfiguration(r.name)))}
	common, overrides := b.hostsInCommon(r)
	if common == nil {
		sum, fan, origins := b.replicaHosts(s, p, r, out)
		if fan == nil {
			hosts := b.routeHosts(r, nil, nil)
			sum, fan = b.sumOf(s, hosts)
			origins, out.Objects, out.Contributions = b.originsOf(hosts), objectsOf(hosts), b.hostContributions(hosts)
		}
		out.Bytes, out.Because = out.Bytes+sum, origins
		b.noteFans(out, fan)
		return out
	}
	last := []virtualHost{b.lastResort(s, p)}
	sum, fan := b.sumOf(s, last)
	for i := range overrides {
		own := &overrides[i].host
		added := b.virtualHostPartBytes(own) - b.virtualHostPartBytes(&common.hosts[overrides[i].position])
		sum += added
		b.Fans.Add(fan, b.ServiceID(s, own.service.Host), added)
	}
	out.Bytes += common.sum + sum
	out.Objects = objectsOf(last)
	out.Objects.Add(common.resource.Objects)
	out.Because = slices.Clone(common.resource.Because)
	out.Contributions = common.resource.Contributions
	b.noteFans(out, common.fan, b.Fans.Done(fan))
	return out
}

// FansOf divides the bytes of a route configuration that was made without parts;
// nil: it has parts.
func (b *Builder) FansOf(r *result.Resource) []*run.Fan { return b.routeFans[r] }

// noteFans keeps what a route configuration without parts is for; the last Fan
// takes the rest.
func (b *Builder) noteFans(r *result.Resource, fans ...*run.Fan) {
	rest := r.Bytes
	for _, f := range fans {
		for _, bytes := range f.Bytes {
			rest -= bytes
		}
	}
	fans[len(fans)-1].Rest = rest
	if b.routeFans == nil {
		b.routeFans = map[*result.Resource][]*run.Fan{}
	}
	b.routeFans[r] = fans
}
