package route

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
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

// commonHosts are the virtual hosts for a port in a namespace without resources of its own.
type commonHosts struct {
	hosts     []virtualHost
	scope     *scope.Scope   // that they were built for
	dnsDomain string         // that they were built for
	lost      bool           // see domainNames.lost
	contested map[int32]bool // see domainNames.contested

	// resource is the route configuration without overrides. Its parts, size and message are set on first use.
	resource result.Resource
	offsets  []int    // where the Contributions of each virtual host start, followed by their number
	sum      int64    // of the virtual hosts' bytes
	fan      *run.Fan // without rest

	own   map[string][]int // sorted positions, by the namespace whose proxies know a host by its short name
	taken map[int32]int    // position by domain, in lower case
	known map[int32]bool   // domains that are some service's own name
}

// noNamespace is not a valid name, so no service has a short name in it.
const noNamespace = "?"

// hostsInCommon describes the virtual hosts of the current scope for a port by their differences from the common ones.
// It returns nil if the scope has to build all of them.
func (b *Builder) hostsInCommon(r routeName) *hostOverrides {
	current := &b.routes.current
	namespace, suffix, _ := strings.Cut(current.proxy.Domain, ".svc.")
	hasShortNames := namespace != "" && suffix != ""
	isWholePort := r.port != 0 && !r.sniffed
	hasCommonScope := current.alike != nil && current.scope.Overrides().Common != nil
	if !hasShortNames || !isWholePort || !hasCommonScope {
		return nil
	}
	if known, isBuilt := current.overrides[r.name]; isBuilt {
		return known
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
		return nil
	}
	current.overrides[r.name] = b.overridesOf(common, r.port, namespace)
	return current.overrides[r.name]
}

// buildCommonHosts returns nil if short names can change more than the domains of their virtual hosts.
func (b *Builder) buildCommonHosts(r routeName, dnsDomain string) *commonHosts {
	names, current := &b.routes.names, &b.routes.current
	index := b.commonIndexOf(current.scope)
	defer func(own scopeRoutes) { *current = own }(*current)
	s := current.scope.WithoutOverrides()
	current.scope = s
	current.proxy = new(*current.proxy)
	current.proxy.Namespace = s.Namespace
	hosts := b.buildHosts(index.listener, r.port, dnsDomain, nil)
	if names.omitsService {
		return nil
	}
	c := &commonHosts{
		hosts: hosts, scope: s, dnsDomain: dnsDomain, lost: names.lost, contested: names.contested, offsets: make([]int, len(hosts)+1),
		own: map[string][]int{}, taken: make(map[int32]int, 3*len(hosts)), known: make(map[int32]bool, len(hosts)),
		resource: result.Resource{Name: r.name, Objects: objectsOf(b.withLastResort(hosts)), Because: b.originsOf(hosts)},
	}
	var contributions []result.Contribution
	for i := range hosts {
		contributions = append(contributions, b.hostContributions(hosts[i:i+1])...)
		c.offsets[i+1] = len(contributions)
	}
	c.resource.Contributions = slices.Clip(contributions)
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
	o := b.hostsInCommon(r)
	if o == nil {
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
	sum, fan := b.sumOf(s, b.withLastResort(o.added))
	for i := range o.shortNames {
		own := &o.shortNames[i].host
		added := b.virtualHostPartBytes(own) - b.virtualHostPartBytes(&o.common.hosts[o.shortNames[i].position])
		sum += added
		b.Fans.Add(fan, b.ServiceID(s, own.service.Host), added)
	}
	b.Fans.Done(fan)
	removedSum, removedFan := b.sumOf(o.common.scope, o.removedHosts())
	out.Bytes += o.common.sum - removedSum + sum
	b.summarize(out, o)
	b.noteFans(out, withoutServices(o.common.fan, removedFan.Services), fan)
	return out
}

func withoutServices(fan *run.Fan, services []int32) *run.Fan {
	if len(services) == 0 {
		return fan
	}
	out := &run.Fan{Services: make([]int32, 0, len(fan.Services)), Bytes: make([]int64, 0, len(fan.Bytes))}
	for i, id := range fan.Services {
		if !slices.Contains(services, id) {
			out.Services = append(out.Services, id)
			out.Bytes = append(out.Bytes, fan.Bytes[i])
		}
	}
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
