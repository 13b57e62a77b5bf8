package reach

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// configIndex records the hosts and addresses that appear in the outbound configurations of
// sidecars. A sidecar treats every other destination on a port in the same way.
type configIndex struct {
	// The values are sets of classes, numbered by the function sided.
	byHost    map[string][]*Set // also by wildcard
	byAddress map[netip.Addr]*Set
	byPrefix  map[netip.Prefix]*Set
	byOwner   map[hostOwner]*Set
	// previous has the virtual hosts that were last added for a listener. The next class usually has the same.
	previous map[hostOwner][]indexedHost
	always   []*Set // their patterns cannot be looked up

	// targets are the destinations that the configurations name, whether or not a service has them.
	targets []target
	seen    map[target]bool
}

// hostOwner is a virtual host, or the server names of a filter chain, in one of the meshes.
type hostOwner struct {
	side        int
	listener    target
	virtualHost calls.VirtualHostID
	serverNames *string // the first element
}

type indexedHost struct {
	id      calls.VirtualHostID
	classes *Set
}

type target struct {
	hostPort
	scheme   dataplane.Scheme
	listener netip.Addr // set if the sidecar binds the port itself
}

func newConfigIndex() *configIndex {
	return &configIndex{
		byHost: map[string][]*Set{}, byAddress: map[netip.Addr]*Set{}, byPrefix: map[netip.Prefix]*Set{},
		byOwner: map[hostOwner]*Set{}, seen: map[target]bool{}, previous: map[hostOwner][]indexedHost{},
	}
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// add indexes the configuration of a sidecar that belongs to a class.
func (x *configIndex) add(class, side int, network *dataplane.Network, pod *dataplane.Pod) {
	for _, sample := range dataplane.CaptureSamples(pod.Proxy())[1:] {
		x.addTarget(target{hostPort: hostPort{port: int(sample.Port())}, scheme: dataplane.TCP}, hostFor(sample.Addr()))
	}
	for chain := range network.Analyzer.ChainMatches(network.Envoy(pod, calls.Outbound)) {
		address := chain.Address.Addr()
		t := target{hostPort: hostPort{port: int(chain.Address.Port())}, scheme: schemeFor(chain, chain.TLS)}
		if t.port == pod.Proxy().HTTPProxyPort() { // it serves the same hosts as the other listeners
			continue
		}
		if chain.Bound && (address.IsLoopback() || address.IsUnspecified()) {
			if t.listener = address; address.IsUnspecified() {
				t.listener = loopback
			}
			setAt(x.byAddress, t.listener).Add(class)
		}
		if !address.IsUnspecified() {
			setAt(x.byAddress, address).Add(class)
		}
		if t.listener.IsValid() && !chain.HTTP || !t.listener.IsValid() && address.IsUnspecified() {
			x.addTarget(t, "*")
		}
		x.addMatches(class, side, t, chain)
	}
}

func (x *configIndex) addMatches(class, side int, t target, chain *calls.ChainMatch) {
	for _, prefix := range chain.Prefixes {
		if prefix.IsSingleIP() {
			setAt(x.byAddress, prefix.Addr()).Add(class)
			continue
		}
		setAt(x.byPrefix, prefix).Add(class)
		x.addTarget(t, prefix.Addr().String())
		x.addTarget(t, dataplane.LastAddress(prefix).String())
	}
	if names := chain.ServerNames; len(names) > 0 {
		x.classesOf(hostOwner{side: side, listener: t, serverNames: &names[0]}, names, names).Add(class)
	}
	listener := hostOwner{side: side, listener: t}
	hosts, i := x.previous[listener], 0
	for id, domains := range chain.Domains {
		if i == len(hosts) {
			hosts = append(hosts, indexedHost{})
			x.previous[listener] = hosts
		}
		if hosts[i].id != id { // the other domains are alternative names of the first
			hosts[i] = indexedHost{id, x.classesOf(hostOwner{side: side, listener: t, virtualHost: id}, domains, domains[:1])}
		}
		hosts[i].classes.Add(class)
		i++
	}
}

// classesOf returns the classes that have an owner. On first use, it indexes the owner's domains.
func (x *configIndex) classesOf(owner hostOwner, domains, targets []string) *Set {
	if classes := x.byOwner[owner]; classes != nil {
		return classes
	}
	classes := &Set{}
	if x.byOwner[owner] = classes; slices.ContainsFunc(domains, isIrregularWildcard) {
		x.always = append(x.always, classes)
	}
	for _, domain := range domains {
		if host := hostOf(domain); host != "*" {
			x.byHost[host] = append(x.byHost[host], classes)
		}
	}
	for _, domain := range targets {
		if domain != "*" {
			x.addTarget(owner.listener, hostOf(domain))
		}
	}
	return classes
}

// isIrregularWildcard reports whether a domain is a wildcard that patternsFor never yields.
func isIrregularWildcard(domain string) bool {
	return domain != "*" && strings.Contains(domain, "*") && !strings.HasPrefix(domain, "*.") && !strings.HasPrefix(domain, "*-")
}

func (x *configIndex) addTarget(t target, host string) {
	if t.host = host; !x.seen[t] {
		x.seen[t], x.targets = true, append(x.targets, t)
	}
}

// ownersOf returns, for each owner that has one of the hosts or a wildcard for it, its classes.
func (x *configIndex) ownersOf(hosts ...string) []*Set {
	owners := slices.Clone(x.always)
	for _, host := range hosts {
		for pattern := range patternsFor(host) {
			owners = append(owners, x.byHost[pattern]...)
		}
	}
	return owners
}

// addClassesForAddress adds the classes whose configuration has an address, or a range with it.
func (x *configIndex) addClassesForAddress(classes *Set, address netip.Addr) {
	if set := x.byAddress[address]; set != nil {
		classes.AddAll(*set)
	}
	for prefix, set := range x.byPrefix {
		if prefix.Contains(address) {
			classes.AddAll(*set)
		}
	}
}

func setAt[K comparable](sets map[K]*Set, key K) *Set {
	set := sets[key]
	if set == nil {
		set = &Set{}
		sets[key] = set
	}
	return set
}

func hostFor(address netip.Addr) string {
	if address == dataplane.ExternalAddress {
		return "*"
	}
	return address.String()
}
