package route

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// hostOverrides turn the common virtual hosts of a port into those of one namespace.
type hostOverrides struct {
	common     *commonHosts
	removed    []int            // sorted positions in common.hosts
	added      []virtualHost    // sorted by name
	shortNames []overriddenHost // the remaining virtual hosts of the namespace's services (RDS-6)

	claimed map[int32]bool // the lowercase domains of added and shortNames
}

// overriddenHost is a virtual host with the short names of one namespace.
type overriddenHost struct {
	position int // in commonHosts.hosts
	host     virtualHost
}

// overridesOf returns nil if an override competes with another virtual host for a domain,
// because the order of all virtual hosts then decides which one keeps it.
func (b *Builder) overridesOf(c *commonHosts, port int, namespace string) *hostOverrides {
	current := &b.routes.current
	current.lost[port] = c.lost
	if current.own == nil {
		current.own = b.findOwnHosts(current.scope)
	}
	o := &hostOverrides{common: c, claimed: map[int32]bool{}}
	isIndependent := b.rebuildOwnHosts(o, port) && b.claimDomains(o) && b.addShortNames(o, port, namespace)
	if !isIndependent {
		return nil
	}
	return o
}

// rebuildOwnHosts returns false if one of the hosts competes for a domain in the common scope.
func (b *Builder) rebuildOwnHosts(o *hostOverrides, port int) bool {
	current, names := &b.routes.current, &b.routes.names
	if len(current.own.hosts) == 0 {
		return true
	}
	isContested := func(domain string) bool { return o.common.contested[names.id(strings.ToLower(domain))] }
	for host := range current.own.hosts {
		if isContested(domainHost(host)) {
			return false
		}
		position, isTaken := o.common.taken[names.id(domainHost(host))]
		if !isTaken || position == len(o.common.hosts) || !strings.EqualFold(o.common.hosts[position].name, envoy.HostPort(host, port)) {
			continue
		}
		if slices.ContainsFunc(o.common.hosts[position].domains, isContested) {
			return false
		}
		o.removed = append(o.removed, position)
	}
	slices.Sort(o.removed)
	o.added = b.buildHosts(current.own.listener, port, current.proxy.Domain, current.own.hosts)
	if names.lost {
		current.lost[port] = true
	} else {
		b.keepUnchanged(o, current.scope)
	}
	return true
}

// keepUnchanged takes back the replacements that at most add short names, such as that for a namespace's own HTTPRoute.
func (b *Builder) keepUnchanged(o *hostOverrides, s *scope.Scope) {
	o.removed = slices.DeleteFunc(o.removed, func(position int) bool {
		usual := o.common.hosts[position]
		i, found := slices.BinarySearchFunc(o.added, usual, compareHosts)
		hasSameRoutes := found && o.added[i].routes == usual.routes && o.added[i].service == usual.service && o.added[i].by == usual.by
		if !hasSameRoutes {
			return false
		}
		if usual.service != nil && slices.Contains(s.Overrides().Services, usual.service.Host) {
			return false // its bytes can be charged to another service
		}
		usualCost := o.common.resource.Contributions[o.common.offsets[position]:o.common.offsets[position+1]]
		if !slices.Equal(usualCost, b.hostContributions(o.added[i:i+1])) {
			return false // a DestinationRule changes the default route that its routes replace
		}
		o.added = slices.Delete(o.added, i, i+1)
		return true
	})
}

func compareHosts(x, y virtualHost) int { return strings.Compare(x.name, y.name) }

// claimDomains returns false if an added virtual host has a domain that a remaining one also wants.
func (b *Builder) claimDomains(o *hostOverrides) bool {
	for i := range o.added {
		for _, domain := range o.added[i].domains {
			id := b.routes.names.id(strings.ToLower(domain))
			owner, isTaken := o.common.taken[id]
			if isTaken && !o.removes(owner) || o.common.contested[id] {
				return false
			}
			o.claimed[id] = true
		}
	}
	return true
}

// addShortNames returns false if a short name collides with another domain.
func (b *Builder) addShortNames(o *hostOverrides, port int, namespace string) bool {
	c, p := o.common, b.routes.current.proxy
	for _, position := range c.own[namespace] {
		if o.removes(position) {
			continue
		}
		vh := c.hosts[position]
		own, usual := b.expand(p, p.Domain, vh.service, port, port), b.expand(p, c.dnsDomain, vh.service, port, port)
		var domains []string
		for i, id := range own.lower {
			owner, isTaken := c.taken[id]
			isShortName := !slices.Contains(usual.lower, id)
			if !isShortName && (!isTaken || owner != position) {
				continue // the virtual host lacks this domain in every namespace
			}
			isServiceName := own.exact[i] >= 0 && c.known[own.exact[i]]
			if isShortName && isTaken || o.claimed[id] || isServiceName {
				return false
			}
			o.claimed[id] = true
			domains = append(domains, own.domains[i])
		}
		vh.domains, vh.sorted = own.domains, own.sorted // sharedHost recognizes this list
		if len(domains) < len(own.domains) {
			vh.domains, vh.sorted = domains, envoy.SortedSet(domains)
		}
		o.shortNames = append(o.shortNames, overriddenHost{position, vh})
	}
	return true
}

func (o *hostOverrides) removes(position int) bool {
	_, found := slices.BinarySearch(o.removed, position)
	return found
}

func (o *hostOverrides) removedHosts() (hosts []virtualHost) {
	for _, position := range o.removed {
		hosts = append(hosts, o.common.hosts[position])
	}
	return hosts
}

// all returns a copy of the namespace's virtual hosts, sorted by name.
func (o *hostOverrides) all() []virtualHost {
	hosts := xdslist.Splice(o.common.hosts, o.removed, o.added, compareHosts)
	for i := range o.shortNames {
		position, _ := slices.BinarySearchFunc(hosts, o.shortNames[i].host, compareHosts)
		hosts[position] = o.shortNames[i].host
	}
	return hosts
}

// hostWithDomain returns nil if no virtual host of the namespace has a domain.
func (b *Builder) hostWithDomain(o *hostOverrides, domain string) *virtualHost {
	id := b.routes.names.id(strings.ToLower(domain))
	if !o.claimed[id] {
		position, isTaken := o.common.taken[id]
		remains := isTaken && position < len(o.common.hosts) && !o.removes(position)
		if remains && slices.Contains(o.common.hosts[position].domains, domain) {
			return &o.common.hosts[position]
		}
		return nil
	}
	for i := range o.added {
		if slices.Contains(o.added[i].domains, domain) {
			return &o.added[i]
		}
	}
	for i := range o.shortNames {
		if slices.Contains(o.shortNames[i].host.domains, domain) {
			return &o.shortNames[i].host
		}
	}
	return nil
}

// summarize sets the objects, reasons and contributions of a namespace's route configuration.
func (b *Builder) summarize(r *result.Resource, o *hostOverrides) {
	common, removed := &o.common.resource, o.removedHosts()
	r.Objects = common.Objects
	r.Objects.Add(objectsOf(o.added))
	r.Objects.Add(negated(objectsOf(removed)))

	if len(b.originsOf(removed)) > 0 { // another virtual host can have the same origin
		r.Because = b.originsOf(o.all())
	} else {
		r.Because = slices.Compact(xdslist.Splice(common.Because, nil, b.originsOf(o.added), cmp.Compare))
	}

	var dropped []int
	for _, position := range o.removed {
		for i := o.common.offsets[position]; i < o.common.offsets[position+1]; i++ {
			dropped = append(dropped, i)
		}
	}
	r.Contributions = common.Contributions
	if added := b.hostContributions(o.added); len(added)+len(dropped) > 0 {
		atEnd := func(_, _ result.Contribution) int { return -1 }
		r.Contributions = xdslist.Splice(common.Contributions, dropped, added, atEnd)
	}
}

func negated(objects result.EnvoyObjects) result.EnvoyObjects {
	return result.EnvoyObjects{TLSContexts: -objects.TLSContexts, Routes: -objects.Routes, Regexes: -objects.Regexes}
}
