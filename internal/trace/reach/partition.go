package reach

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// portFallbacks describes how each class treats unknown hosts on one port.
type portFallbacks struct {
	groups []part      // the clients that treat them in the same way
	keys   [][2]uint64 // by class; equal, in one mesh, for the same treatment

	// The blocks, by class.profile and class.indexed in the mesh of grouper.coarseSide
	byProfile, byIndexed map[int][]*block
	byNamespace          map[string][]*block
	// byReference merges the blocks that have the same class.reference and the same keys. Most namespaces treat a public
	// service alike, and visiting each of them for each destination would take quadratic time.
	byReference map[int][]*block
}

// block has the classes that only their profile in the finer mesh distinguishes. If a change gives each workload a Sidecar,
// a block is a namespace. It stays together for a destination, except for the few workloads whose Sidecar imports it.
type block struct {
	class   int // any of its classes
	clients offsetSet
}

type blockKey struct {
	profile    int
	fallbacks  [2]uint64
	namespaces [2]string
}

// coarseSide returns the mesh that has fewer profiles.
func (g *grouper) coarseSide() int {
	if len(g.byProfile[Head]) < len(g.byProfile[Base]) {
		return Head
	}
	return Base
}

// partKey is equal for the classes that need only one fingerprint for a destination.
type partKey struct {
	treatment [2]uint64 // in each mesh, a key of the configuration that knows it, or the key of a fallback
	local     bool      // they also send requests to the Service's short name
}

// part is a set of clients with equal fingerprints for a destination.
type part struct {
	clients Set
	key     partKey // zero if the treatments are unknown
}

// partition divides the workloads into new sets whose members are known to have equal fingerprints.
func (g *grouper) partition(d *Destination) (parts []part, err error) {
	switch {
	case g.options.Exhaustive:
		for id := range g.workloads.All {
			parts = append(parts, part{clients: SetOf(id)})
		}
		return parts, nil
	case usesSearchPath(d.Request.Host), g.resolvesByScope(d.Request.Host):
		for _, c := range g.classes {
			parts = append(parts, part{clients: SetOf(c.clients...)})
		}
		return parts, nil
	}
	fallbacks, err := g.fallbacksFor(d)
	if err != nil {
		return nil, err
	}
	parts = g.specificParts(d, fallbacks)
	var covered Set
	for _, part := range parts {
		covered.AddAll(part.clients)
	}
	for _, rest := range fallbacks.groups {
		if !rest.clients.SubsetOf(covered) {
			rest.clients = slices.Clone(rest.clients)
			rest.clients.removeAll(covered)
			parts = append(parts, rest)
		}
	}
	return parts, nil
}

// specificParts divides the workloads that know a destination or are in its namespace. The parts are sorted by their first client.
func (g *grouper) specificParts(d *Destination, fallbacks *portFallbacks) (parts []part) {
	hosts := []string{d.Request.Host, d.Request.Header.Get("Host")}
	owners := g.index.hosts.ownersOf(hosts...)
	addresses := g.addressesOf(d)
	knowing := unionOf(owners) // the references for which the destination can differ from an unknown host
	for _, address := range addresses {
		g.index.addClassesForAddress(&knowing, address)
	}
	special := g.specialClassesFor(hosts, addresses, d.Request.Port)
	treatment := func(id, side int) uint64 {
		c := g.classes[id]
		key, isSpecial := special.treatment(c, side)
		switch {
		case isSpecial:
			return key
		case knowing.Has(c.reference[side]):
			return g.index.treatmentKey(c.reference[side], owners)
		}
		return fallbacks.keys[id][side]
	}
	coarse := g.coarseSide()
	blockKeyOf := func(id int) partKey {
		key := partKey{fallbacks.keys[id], g.classes[id].namespaces == [2]string{d.Namespace, d.Namespace}}
		key.treatment[coarse] = treatment(id, coarse)
		return key
	}
	byKey := map[partKey]*Set{}
	var exceptions []int // the classes that know the destination in the finer mesh
	blocksOf := func(sidedClasses Set, blocks map[int][]*block, members map[int][]int) (found []*block) {
		for class := range sidedClasses.All {
			if sideOf(class) == coarse {
				found = append(found, blocks[class]...)
			} else {
				exceptions = append(exceptions, members[class]...)
			}
		}
		return found
	}
	for _, b := range blocksOf(knowing, fallbacks.byReference, g.sameReference) {
		key := partKey{treatment: fallbacks.keys[b.class]}
		key.treatment[coarse] = g.index.treatmentKey(g.classes[b.class].reference[coarse], owners)
		b.clients.addTo(setAt(byKey, key))
	}
	separate := blocksOf(special.varying, fallbacks.byIndexed, g.sameIndexed)
	separate = append(separate, blocksOf(special.overriding, fallbacks.byProfile, g.sameProfile)...)
	separate = append(separate, fallbacks.byNamespace[d.Namespace]...)
	var moved Set
	for _, b := range separate {
		b.clients.addTo(&moved)
	}
	for _, part := range byKey {
		part.removeAll(moved)
	}
	for _, b := range separate {
		b.clients.addTo(setAt(byKey, blockKeyOf(b.class)))
	}
	for _, id := range exceptions {
		c := g.classes[id]
		key := blockKeyOf(id)
		setAt(byKey, key).remove(c.clients)
		key.treatment[1-coarse] = treatment(id, 1-coarse)
		c.addClientsTo(setAt(byKey, key))
	}
	byFirst := make(map[int]part, len(byKey))
	for key, clients := range byKey {
		if first := clients.First(); first >= 0 {
			byFirst[first] = part{*clients, key}
		}
	}
	for _, first := range slices.Sorted(maps.Keys(byFirst)) {
		parts = append(parts, byFirst[first])
	}
	return parts
}

// specialClasses are the sided classes that can treat a destination unlike their class.reference.
type specialClasses struct{ overriding, varying Set }

func (g *grouper) specialClassesFor(hosts []string, addresses []netip.Addr, port int) specialClasses {
	return specialClasses{unionOf(g.index.overrides.ownersOf(hosts...)), g.variations.classesFor(hosts, addresses, port)}
}

func (s specialClasses) treatment(c *class, side int) (key uint64, isSpecial bool) {
	switch {
	case s.overriding.Has(c.profile[side]):
		return mix(0, c.profile[side]), true
	case s.varying.Has(c.indexed[side]):
		return mix(1, c.indexed[side]), true
	}
	return mix(2, c.reference[side]), false
}

// usesSearchPath reports whether a name can resolve differently in each namespace.
func usesSearchPath(host string) bool { return strings.Count(host, ".") < 2 && host != calls.Unknown }

// resolvesByScope reports whether the DNS proxies of clients with the same settings can return different addresses for a host.
func (g *grouper) resolvesByScope(host string) bool {
	for _, resolver := range g.resolvers {
		for side, network := range g.Networks {
			if network.ResolvesByScope(g.Clients[resolver.first].Pods[side], host) {
				return true
			}
		}
	}
	return false
}

// addressesOf returns the addresses that decide how any client treats a destination.
func (g *grouper) addressesOf(d *Destination) []netip.Addr {
	addresses := []netip.Addr{dataplane.ExternalAddress} // the fallbacks depend on it
	for _, resolver := range g.resolvers {
		for side, network := range g.Networks {
			for _, record := range network.Resolve(g.Clients[resolver.first].Pods[side], d.Request.Host, d.Request.Port).Records {
				addresses = append(addresses, record.Address.Addr())
			}
		}
	}
	return addresses
}

func (g *grouper) fallbacksFor(d *Destination) (*portFallbacks, error) {
	port := target{hostPort: hostPort{port: d.Request.Port}, scheme: d.Request.Scheme}
	if known := g.fallbacks[port]; known != nil {
		return known, nil
	}
	fallbacks := &portFallbacks{
		byProfile: map[int][]*block{}, byIndexed: map[int][]*block{}, byReference: map[int][]*block{}, byNamespace: map[string][]*block{},
	}
	unknown := newDestination(port.scheme, "*", port.port, nil)
	positions := map[[2]uint64]int{}
	special := g.specialClassesFor([]string{unknown.Request.Host}, g.addressesOf(unknown), port.port)
	shared := g.newSharedFingerprints(unknown)
	for id, c := range g.classes {
		var key partKey
		for side := range key.treatment {
			key.treatment[side], _ = special.treatment(c, side)
		}
		f, err := shared.of(g.Clients[c.first], key)
		if err != nil {
			return nil, err
		}
		k := f.digests()
		for side, pod := range g.Clients[c.first].Pods {
			if k[side] = mix(k[side], c.settings[side]); hasCaptureSettings(pod) {
				k[side] = mix(k[side], id) // the unknown host may have bypassed its sidecar
			}
		}
		fallbacks.keys = append(fallbacks.keys, k)
		if _, known := positions[k]; !known {
			positions[k] = len(fallbacks.groups)
			fallbacks.groups = append(fallbacks.groups, part{key: partKey{treatment: k}})
		}
		c.addClientsTo(&fallbacks.groups[positions[k]].clients)
	}
	g.indexBlocks(fallbacks)
	g.fallbacks[port] = fallbacks
	return fallbacks, nil
}

func (g *grouper) indexBlocks(fallbacks *portFallbacks) {
	blocks := map[blockKey]*block{}
	merged := map[blockKey]*block{}
	for id, c := range g.classes {
		key := blockKey{c.profile[g.coarseSide()], fallbacks.keys[id], c.namespaces}
		b := blocks[key]
		if b == nil {
			b = &block{class: id}
			blocks[key] = b
			fallbacks.byProfile[key.profile] = append(fallbacks.byProfile[key.profile], b)
			indexed := c.indexed[g.coarseSide()]
			fallbacks.byIndexed[indexed] = append(fallbacks.byIndexed[indexed], b)
			for _, namespace := range slices.Compact(key.namespaces[:]) {
				fallbacks.byNamespace[namespace] = append(fallbacks.byNamespace[namespace], b)
			}
		}
		reference := c.reference[g.coarseSide()]
		mergedKey := blockKey{profile: reference, fallbacks: key.fallbacks}
		all := merged[mergedKey]
		if all == nil {
			all = &block{class: id}
			merged[mergedKey] = all
			fallbacks.byReference[reference] = append(fallbacks.byReference[reference], all)
		}
		for _, client := range c.clients {
			b.clients.add(client)
			all.clients.add(client)
		}
	}
}

func hasCaptureSettings(pod *dataplane.Pod) bool {
	outbound, _ := dataplane.CaptureSettings(pod.Proxy())
	return pod.HasProxy() && outbound != ""
}
