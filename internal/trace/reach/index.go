package reach

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// configIndex records the hosts and addresses that appear in the outbound configurations of
// sidecars. A sidecar treats every other destination on a port in the same way.
type configIndex struct {
	// The values are sets of classes, numbered by the function sided.
	hosts     hostIndex // has class.reference
	overrides hostIndex // has class.profile
	byAddress map[netip.Addr]*Set
	byPrefix  map[netip.Prefix]*Set
	// skeletons are equal for classes that differ only in virtual hosts. A namespace with a private VirtualService or
	// an HTTPRoute has its own list of them, but treats most destinations as the others do.
	skeletons map[int]uint64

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

// hostIndex finds the classes that have a virtual host or a server name.
type hostIndex struct {
	byHost  map[string][]*Set // also by wildcard
	byOwner map[hostOwner]*Set
	always  []*Set // their patterns cannot be looked up
}

type target struct {
	hostPort
	scheme   dataplane.Scheme
	listener netip.Addr // set if the sidecar binds the port itself
}

func newConfigIndex() *configIndex {
	return &configIndex{
		hosts: newHostIndex(), overrides: newHostIndex(), skeletons: map[int]uint64{},
		byAddress: map[netip.Addr]*Set{}, byPrefix: map[netip.Prefix]*Set{}, seen: map[target]bool{},
	}
}

func newHostIndex() hostIndex {
	return hostIndex{byHost: map[string][]*Set{}, byOwner: map[hostOwner]*Set{}}
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// addOverrides indexes the virtual hosts that have the short names of a sidecar's namespace.
func (x *configIndex) addOverrides(class, side int, config *calls.Proxy) {
	for id, domains := range config.Overrides() {
		x.overrides.add(class, hostOwner{side: side, virtualHost: id}, domains)
	}
}

// add indexes the configuration of a sidecar that belongs to a class, without its overrides.
func (x *configIndex) add(class, side int, network *dataplane.Network, pod *dataplane.Pod) {
	for _, sample := range dataplane.CaptureSamples(pod.Proxy())[1:] {
		x.addTarget(target{hostPort: hostPort{port: int(sample.Port())}, scheme: dataplane.TCP}, hostFor(sample.Addr()))
	}
	for chain := range network.Analyzer.ChainMatches(network.Envoy(pod, calls.Outbound).WithoutOverrides()) {
		x.addChain(class, side, pod, chain)
	}
}

func (x *configIndex) addChain(class, side int, pod *dataplane.Pod, chain *calls.ChainMatch) {
	address := chain.Address.Addr()
	t := target{hostPort: hostPort{port: int(chain.Address.Port())}, scheme: schemeFor(chain, chain.TLS)}
	if t.port == pod.Proxy().HTTPProxyPort() { // it serves the same hosts as the other listeners
		return
	}
	if chain.Bound && (address.IsLoopback() || address.IsUnspecified()) {
		t.listener = address
		if address.IsUnspecified() {
			t.listener = loopback
		}
		setAt(x.byAddress, t.listener).Add(class)
	}
	if !address.IsUnspecified() {
		setAt(x.byAddress, address).Add(class)
	}
	acceptsAnyHost := t.listener.IsValid() && !chain.HTTP || !t.listener.IsValid() && address.IsUnspecified()
	if acceptsAnyHost {
		x.addTarget(t, "*")
	}
	x.addMatches(class, side, t, chain)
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
		x.addOwner(class, hostOwner{side: side, listener: t, serverNames: &names[0]}, names, names)
	}
	for id, domains := range chain.Domains { // the other domains are alternative names of the first
		x.addOwner(class, hostOwner{side: side, listener: t, virtualHost: id}, domains, domains[:1])
	}
}

// addOwner indexes an owner's domains, some of which are targets.
func (x *configIndex) addOwner(class int, owner hostOwner, domains, targets []string) {
	isNew := x.hosts.add(class, owner, domains)
	for _, domain := range targets {
		if isNew && domain != "*" {
			x.addTarget(owner.listener, hostOf(domain))
		}
	}
}

// add records that a class has an owner, and reports whether it is the first that does.
func (x *hostIndex) add(class int, owner hostOwner, domains []string) (isNew bool) {
	if classes := x.byOwner[owner]; classes != nil {
		classes.Add(class)
		return false
	}
	classes := new(SetOf(class))
	x.byOwner[owner] = classes
	if slices.ContainsFunc(domains, isIrregularWildcard) {
		x.always = append(x.always, classes)
	}
	for _, domain := range domains {
		if host := hostOf(domain); host != "*" {
			x.byHost[host] = append(x.byHost[host], classes)
		}
	}
	return true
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
func (x *hostIndex) ownersOf(hosts ...string) []*Set {
	owners := slices.Clone(x.always)
	for _, host := range hosts {
		for pattern := range patternsFor(host) {
			owners = append(owners, x.byHost[pattern]...)
		}
	}
	return owners
}

func unionOf(owners []*Set) (classes Set) {
	for _, owner := range owners {
		classes.AddAll(*owner)
	}
	return classes
}

// treatmentKey is equal for the indexed classes that have the same skeleton, and the same of some owners.
func (x *configIndex) treatmentKey(class int, owners []*Set) uint64 {
	key := x.skeletons[class]
	for i, classes := range owners {
		if classes.Has(class) {
			key = mix(key, i)
		}
	}
	return key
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
