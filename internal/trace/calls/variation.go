package calls

import (
	"cmp"
	"math/bits"
	"net/netip"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Variation is a filter chain, of either of two sidecars, whose connections they can handle differently.
type Variation struct {
	*ChainMatch
	// OnlyDomains reports that only the requests for the Domains can differ.
	OnlyDomains bool
}

// References describes sidecars by their variations from similar ones. The zero value is ready to use.
type References struct {
	similar xdslist.References[*reference]
	// portWide counts the sidecars that have a variation for all destinations on a port.
	portWide map[uint16]int
}

type reference struct {
	*Proxy
	// users has the filter chains and virtual hosts that can select a cluster, by its host. It is built on first use.
	users map[string][]chainUse
	http  []routedChain
}

// routedChain is a filter chain that uses a route configuration.
type routedChain struct {
	chainUse
	routes *table // nil if it is missing
}

// anyHost is the key in reference.users for those that can select every cluster.
const anyHost = ""

// chainUse is a filter chain, or only one of its virtual hosts.
type chainUse struct {
	proxy    *Proxy
	listener *listener
	chain    *chain
	host     *routev3.VirtualHost
}

// Vary returns an earlier sidecar that handles all connections like p, except for some variations and the overrides of both.
// If no sidecar is similar, it returns p and keeps it as a reference. All sidecars must come from a.Load.
func (r *References) Vary(a *Analyzer, p *Proxy) (similar *Proxy, variations []Variation) {
	hasSimilar := false
	find := func(allowsPortWide bool) (*reference, bool) {
		return r.similar.Find(p.clusters.size, func(ref *reference) bool {
			v := variationFinder{Analyzer: a, reference: ref, proxy: p}
			if !v.compareClusters() || !v.compareListeners() || !v.compareRoutes() || !v.isBounded() {
				return false
			}
			hasSimilar = true
			variations = v.variations()
			return allowsPortWide || !slices.ContainsFunc(variations, Variation.isPortWide)
		})
	}
	found, isFound := find(false)
	if !isFound && hasSimilar && !r.needsReference(variations) {
		found, isFound = find(true)
	}
	if !isFound {
		r.similar.Add(p.clusters.size, &reference{Proxy: p})
		return p, nil
	}
	return found.Proxy, variations
}

// needsReference counts a sidecar with port-wide variations, and reports whether it should become a reference instead.
// Such a sidecar is traced separately to every destination on the port. If many have a listener that the references lack, one of them
// can describe the others. If they all differ, no reference helps, so only the 4th, 16th, 64th and so on become one.
func (r *References) needsReference(variations []Variation) (isNeeded bool) {
	if r.portWide == nil {
		r.portWide = map[uint16]int{}
	}
	counted := map[uint16]bool{}
	for _, v := range variations {
		port := v.Address.Port()
		if !v.isPortWide() || counted[port] {
			continue
		}
		counted[port] = true
		r.portWide[port]++
		count := r.portWide[port]
		isPowerOfFour := bits.OnesCount(uint(count)) == 1 && bits.TrailingZeros(uint(count))%2 == 0
		isNeeded = isNeeded || count > 1 && isPowerOfFour
	}
	return isNeeded
}

// isPortWide reports whether no domain, server name or address limits the variation.
func (v Variation) isPortWide() bool {
	isLimited := !v.Address.Addr().IsUnspecified() || len(v.ServerNames) > 0 && len(v.Prefixes) == 0
	return !v.OnlyDomains && (v.Bound || !isLimited)
}

func (v *variationFinder) variations() (variations []Variation) {
	for _, use := range v.differing {
		for _, address := range use.listener.addresses {
			variations = append(variations, v.variationOf(use, address))
		}
	}
	return variations
}

func (a *Analyzer) variationOf(use chainUse, address netip.AddrPort) Variation {
	chain := a.chain(use.chain.message)
	v := Variation{ChainMatch: a.chainMatch(use.proxy, use.listener, address, chain)}
	if use.host != nil && len(use.host.GetDomains()) > 0 && !slices.Contains(use.host.GetDomains(), "*") {
		id := VirtualHostID{use.proxy.routesOf(chain.manager).message.GetName(), use.host}
		v.Domains = func(yield func(VirtualHostID, []string) bool) { yield(id, use.host.GetDomains()) }
		v.OnlyDomains = true
	}
	return v
}

// variationFinder compares a sidecar with a reference. Its methods return false if they differ in too much.
type variationFinder struct {
	*Analyzer
	reference *reference
	proxy     *Proxy
	differing []chainUse
}

// isBounded reports whether the variations are few, and none of them can receive connections for any port.
func (v *variationFinder) isBounded() bool {
	const minLimit = 64
	return len(v.differing) <= max(minLimit, v.proxy.clusters.size/16) && !slices.ContainsFunc(v.differing, func(use chainUse) bool {
		return use.listener == use.proxy.outbound || use.listener == use.proxy.inbound || len(use.listener.addresses) == 0
	})
}

// compareClusters works by host, because a request that finds no endpoints is also traced to the host's other clusters.
func (v *variationFinder) compareClusters() bool {
	ref, p := v.reference, v.proxy
	if ref.clusters.shared != p.clusters.shared || ref.assignments.shared != p.assignments.shared || ref.Version != p.Version {
		return false
	}
	v.indexUsers()
	var hosts []string
	for _, name := range slices.Concat(ref.clusters.differences(p.clusters), ref.assignments.differences(p.assignments)) {
		if !strings.Contains(name, "|") {
			return false
		}
		hosts = append(hosts, clusterHost(name), anyHost)
	}
	slices.Sort(hosts)
	for _, host := range slices.Compact(hosts) {
		v.differing = append(v.differing, ref.users[host]...)
	}
	return true
}

func clusterHost(name string) string { return name[strings.LastIndexByte(name, '|')+1:] }

func (v *variationFinder) indexUsers() {
	ref := v.reference
	if ref.users != nil {
		return
	}
	ref.users = map[string][]chainUse{}
	for _, l := range ref.listeners {
		for _, c := range l.allChains() {
			use, analysis := chainUse{ref.Proxy, l, c, nil}, v.chain(c.message)
			ref.addUser(use, targets{slices.Concat(analysis.clusters, analysis.authorizers), analysis.any})
			if analysis.manager == nil {
				continue
			}
			routes := ref.routesOf(analysis.manager)
			ref.http = append(ref.http, routedChain{use, routes})
			if routes != nil {
				for _, host := range routes.message.GetVirtualHosts() {
					ref.addUser(chainUse{ref.Proxy, l, c, host}, targetsOf(host))
				}
			}
		}
	}
}

func (r *reference) addUser(use chainUse, t targets) {
	add := func(host string) {
		if users := r.users[host]; len(users) == 0 || users[len(users)-1] != use {
			r.users[host] = append(users, use)
		}
	}
	if t.any {
		add(anyHost)
	}
	for _, name := range t.clusters {
		add(clusterHost(name))
		add(clusterHost(cmp.Or(r.clusters.get(name).GetEdsClusterConfig().GetServiceName(), name)))
	}
}

func (l *listener) allChains() []*chain {
	if l.other == nil {
		return l.chains
	}
	return append(slices.Clip(l.chains), l.other)
}

func (v *variationFinder) compareListeners() bool {
	ref := v.reference.Proxy
	delta, isSimilar := xdslist.DeltaOf(ref.listeners, v.proxy.listeners, func(l *listener) string { return l.message.GetName() })
	removed, added := xdslist.At(ref.listeners, delta.Removed), xdslist.At(v.proxy.listeners, delta.Added)
	return isSimilar && v.addChains(ref, removed, added) && v.addChains(v.proxy, added, removed)
}

// addChains adds the filter chains of a proxy's listeners that the other proxy's listeners lack.
func (v *variationFinder) addChains(p *Proxy, listeners, others []*listener) bool {
	settings := func(l *listener) uint64 { return v.digestWithout(l.message, "filter_chains", "default_filter_chain") }
	for _, l := range listeners {
		var common []uint64
		i := slices.IndexFunc(others, func(other *listener) bool { return settings(other) == settings(l) })
		if i >= 0 {
			common = v.chainDigests(others[i])
		} else if l.other == nil && !slices.ContainsFunc(l.chains, func(c *chain) bool { return c.message.GetFilterChainMatch() == nil }) {
			return false // no chain describes the connections that the listener closes
		}
		for _, position := range missingFrom(common, v.chainDigests(l)) {
			c := l.chainAt(position)
			if i >= 0 && v.chain(c.message).manager != nil { // such as another EnvoyFilter, which affects all hosts
				return false
			}
			v.differing = append(v.differing, chainUse{p, l, c, nil})
		}
	}
	return true
}

// chainDigests identifies the filter chains of a listener. The default chain is the last, and can equal only another default chain.
func (a *Analyzer) chainDigests(l *listener) []uint64 {
	if l.digests != nil {
		return l.digests
	}
	l.digests = make([]uint64, 0, l.size())
	for _, c := range l.chains {
		if c.digest == 0 {
			c = a.chain(c.message).chain
		}
		l.digests = append(l.digests, c.digest)
	}
	if l.other != nil {
		l.digests = append(l.digests, mix(a.chain(l.other.message).digest, 1))
	}
	return l.digests
}

// missingFrom returns the positions of the digests that a reference lacks. It is fast if both lists have mostly the same order.
func missingFrom(reference, digests []uint64) (positions []int) {
	next := 0
	for position, digest := range digests {
		if next < len(reference) && reference[next] == digest {
			next++
		} else if found := slices.Index(reference, digest); found >= 0 {
			next = found + 1
		} else {
			positions = append(positions, position)
		}
	}
	return positions
}

// compareRoutes reads the filter chains of the reference, because compareListeners has added all others.
func (v *variationFinder) compareRoutes() bool {
	isSame := map[*table]bool{} // the listeners of a headless Service's endpoints all use one route configuration
	for _, routed := range v.reference.http {
		use, usual := routed.chainUse, routed.routes
		if isSame[usual] {
			continue
		}
		own := v.proxy.routesOf(use.chain.manager)
		if usual == nil || own == nil {
			v.differing = append(v.differing, use)
			continue
		}
		before, after := usual.message.GetVirtualHosts(), own.message.GetVirtualHosts()
		delta, isSimilar := xdslist.DeltaOf(before, after, (*routev3.VirtualHost).GetName)
		sameSettings := v.digestWithout(usual.message, "virtual_hosts") == v.digestWithout(own.message, "virtual_hosts")
		if !isSimilar || !sameSettings || usual.message.GetVhostHeader() != "" {
			return false
		}
		removed, added := xdslist.At(before, delta.Removed), xdslist.At(after, delta.Added)
		known := len(v.differing)
		v.addHosts(use, removed, added)
		use.proxy = v.proxy
		v.addHosts(use, added, removed)
		isSame[usual] = len(v.differing) == known
	}
	return true
}

// addHosts adds the virtual hosts that equal none of the others.
func (v *variationFinder) addHosts(use chainUse, hosts, others []*routev3.VirtualHost) {
	common := map[uint64]bool{}
	for _, host := range others {
		common[v.host(host).digest] = true
	}
	for _, host := range hosts {
		if !common[v.host(host).digest] {
			use.host = host
			v.differing = append(v.differing, use)
		}
	}
}
