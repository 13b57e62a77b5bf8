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
	hosts map[namespaceHostsKey]*namespaceHosts // nil of a key: its hosts depend on each other
}

// namespaceHosts are the virtual hosts for a port as scopes that are alike have
// them, made for one namespace. In another one only the services of either
// namespace have other domains, the short names (RDS-6).
type namespaceHosts struct {
	namespace string // that proxies complete short names with
	hosts     []virtualHost
	bytes     []int64  // of each
	fan       *run.Fan // without rest
	sum       int64
	objects   result.EnvoyObjects
	routed    []result.Contribution
	delegates []result.ReasonID
	own       map[string][]int // positions by the namespace whose proxies know a host by its short name
	taken     map[int32]int    // position by domain, in lower case
	known     map[int32]bool   // domains that are some service's own name
}

// changedHost is a virtual host that a namespace has in another form.
type changedHost struct {
	position int
	host     virtualHost
}

// clientNamespace is the namespace that a proxy completes short names with.
func clientNamespace(p *mesh.Proxy) (namespace, suffix string, ok bool) {
	namespace, suffix, ok = strings.Cut(p.Domain, ".svc.")
	return namespace, suffix, ok && namespace != ""
}

// hostsInCommon returns the hosts that the current scope shares for a port, and
// how its namespace's differ. It is false if the scope shares none, or if a
// name of its own is another host's too, so that the order of all decides.
func (b *Builder) hostsInCommon(r routeName) (*namespaceHosts, []changedHost, bool) {
	current := &b.routes.current
	namespace, suffix, ok := clientNamespace(current.proxy)
	if !ok || r.port == 0 || current.alike == nil {
		return nil, nil, false
	}
	key := namespaceHostsKey{r.port, suffix, current.attempts}
	base, made := current.alike.hosts[key]
	if !made {
		if hosts := b.portHosts(r); !current.lost[r.port] {
			base = b.newNamespaceHosts(hosts, namespace)
		}
		if current.alike.hosts == nil {
			current.alike.hosts = map[namespaceHostsKey]*namespaceHosts{}
		}
		current.alike.hosts[key] = base
	}
	if base == nil {
		return nil, nil, false
	}
	changed, ok := b.changedHosts(base, r.port, namespace)
	return base, changed, ok
}

type namespaceHostsKey struct {
	port     int
	suffix   string
	attempts bool
}

// newNamespaceHosts indexes the hosts of a namespace, of which none has given
// way to another: else nothing could be told from them.
func (b *Builder) newNamespaceHosts(hosts []virtualHost, namespace string) *namespaceHosts {
	names := &b.routes.names
	c := &namespaceHosts{
		namespace: namespace, hosts: hosts, bytes: make([]int64, len(hosts)), delegates: b.originsOf(hosts),
		own: map[string][]int{}, taken: make(map[int32]int, 3*len(hosts)), known: make(map[int32]bool, len(hosts)),
	}
	fan := &run.Fan{}
	for i := range hosts {
		vh := &hosts[i]
		c.bytes[i] = envoy.FieldBytes(b.virtualHostBytes(vh))
		c.sum += c.bytes[i]
		for _, d := range vh.domains {
			c.taken[names.id(strings.ToLower(d))] = i
		}
		if vh.service == nil {
			continue
		}
		b.Fans.Add(fan, b.ServiceID(b.routes.current.scope, vh.service.Host), c.bytes[i])
		c.known[names.id(b.hostKey(vh.service.Host))] = true
		own := shortNamespace(vh.service.Host)
		c.own[own] = append(c.own[own], i)
		for _, alias := range vh.service.Aliases { // An ExternalName Service has a short name in its own namespace.
			own = shortNamespace(alias.Host)
			c.own[own] = append(c.own[own], i)
		}
	}
	c.fan, c.objects, c.routed = b.Fans.Done(fan), objectsOf(hosts), b.hostContributions(hosts)
	return c
}

// shortNamespace is the namespace whose proxies may use the first label alone.
func shortNamespace(host string) string {
	_, own, _ := strings.Cut(host, ".")
	own, _, _ = strings.Cut(own, ".svc.")
	return own
}

// changedHosts are the hosts that a namespace has in another form; false if a
// domain of theirs is not theirs alone.
func (b *Builder) changedHosts(c *namespaceHosts, port int, namespace string) ([]changedHost, bool) {
	if namespace == c.namespace {
		return nil, true
	}
	var out []changedHost
	fresh := map[int32]bool{}
	positions := slices.Concat(c.own[c.namespace], c.own[namespace])
	slices.Sort(positions)
	for _, i := range slices.Compact(positions) {
		vh := c.hosts[i]
		e := b.expand(b.routes.current.proxy, vh.service, port, port)
		for j, id := range e.lower {
			at, taken := c.taken[id]
			if taken && at != i || fresh[id] && !taken || e.exact[j] >= 0 && c.known[e.exact[j]] {
				return nil, false
			}
			fresh[id] = true
		}
		vh.domains, vh.sorted, vh.built = e.domains, e.sorted, nil
		out = append(out, changedHost{i, vh})
	}
	return out, true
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
	base, changed, ok := b.hostsInCommon(r)
	if !ok {
		sum, fan, origins := b.replicaHosts(s, p, r, out)
		if fan == nil {
			hosts := b.routeHosts(r)
			sum, fan = b.sumOf(s, hosts)
			origins, out.Objects, out.Contributions = b.originsOf(hosts), objectsOf(hosts), b.hostContributions(hosts)
		}
		out.Bytes, out.Because = out.Bytes+sum, origins
		b.noteFans(out, fan)
		return out
	}
	last := []virtualHost{b.lastResort(s, p)}
	sum, fan := b.sumOf(s, last)
	for _, c := range changed {
		more := envoy.FieldBytes(b.virtualHostBytes(&c.host)) - base.bytes[c.position]
		sum += more
		b.Fans.Add(fan, b.ServiceID(s, c.host.service.Host), more)
	}
	out.Bytes, out.Objects = out.Bytes+base.sum+sum, objectsOf(last)
	out.Objects.Add(base.objects)
	out.Because, out.Contributions = slices.Clone(base.delegates), base.routed
	b.noteFans(out, base.fan, b.Fans.Done(fan))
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
