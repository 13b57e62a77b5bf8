package reach

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// group is a set of clients that get the same outcome for every request to one destination.
type group struct {
	clients Set
	changed bool // something on their paths differs between the meshes
	probe   bool // they are traced only for Options.WatchReleases
}

// class is a set of workloads that have the same profile in each mesh.
type class struct {
	first    int // the ID of a client
	clients  []int
	settings [2]dataplane.Settings
	// family is equal, in one mesh, for classes that differ only in virtual hosts, as all namespaces without a Sidecar do.
	family [2]uint64
	// indexed is, in each mesh, the first sided class with the same profile. The index contains only those.
	indexed [2]int
}

func (c *class) addClientsTo(s *Set) {
	for _, id := range c.clients {
		s.Add(id)
	}
}

// sided numbers a class in one of the two meshes.
func sided(class, side int) int { return 2*class + side }

// portFallbacks describes how each class treats unknown hosts on one port.
type portFallbacks struct {
	groups []*fallback
	keys   []uint64 // by sided class; equal for the same treatment
}

// fallback is a set of classes that treat unknown hosts on one port in the same way.
type fallback struct{ classes, clients Set }

// grouper avoids tracing each client to each destination. In a mesh with Sidecars, only a few
// classes know a given destination, and all others share a few fallbacks.
type grouper struct {
	*Comparison
	index       *configIndex
	classes     []*class
	resolvers   []*class                  // one for each combination of settings
	byNamespace map[string]*Set           // classes
	fallbacks   map[target]*portFallbacks // filled on first use
	byProfile   [2]map[dataplane.Profile]*class
	sameProfile map[int]*Set // classes, by class.indexed

	workloads  Set
	modified   Set // workloads whose identity or labels differ between the meshes
	moved      Set // those, and the workloads whose address or location differs
	byIdentity [2]map[string][]int
	matching   [2]map[string]Set // workloads, by Condition.Key
	exact      Set               // reused by clientsMatching
}

func newGrouper(c *Comparison) *grouper {
	g := &grouper{
		Comparison: c, index: newConfigIndex(), byNamespace: map[string]*Set{}, fallbacks: map[target]*portFallbacks{},
		byIdentity: [2]map[string][]int{{}, {}}, matching: [2]map[string]Set{{}, {}},
		byProfile: [2]map[dataplane.Profile]*class{{}, {}}, sameProfile: map[int]*Set{},
	}
	byProfiles := map[[2]dataplane.Profile]*class{}
	for _, client := range c.Clients {
		if client.Kind != Workload {
			continue
		}
		var profiles [2]dataplane.Profile
		for side, pod := range client.Pods {
			profiles[side] = c.Networks[side].Profile(pod)
			g.byIdentity[side][pod.Identity()] = append(g.byIdentity[side][pod.Identity()], client.ID)
		}
		if byProfiles[profiles] == nil {
			byProfiles[profiles] = g.addClass(client, profiles)
		}
		byProfiles[profiles].clients = append(byProfiles[profiles].clients, client.ID)
		g.workloads.Add(client.ID)
		if before, after := client.Pods[Base], client.Pods[Head]; before.Attributes() != after.Attributes() {
			g.modified.Add(client.ID)
		} else if before.Address != after.Address || before.Location() != after.Location() ||
			c.Networks[Base].Placement(before) != c.Networks[Head].Placement(after) {
			g.moved.Add(client.ID)
		}
	}
	g.moved.AddAll(g.modified)
	g.index.byOwner, g.index.previous, g.index.seen = nil, nil, nil // only needed to add classes
	return g
}

func (g *grouper) addClass(first *Client, profiles [2]dataplane.Profile) *class {
	added := &class{first: first.ID, settings: [2]dataplane.Settings{profiles[Base].Settings, profiles[Head].Settings}}
	for side, pod := range first.Pods {
		setAt(g.byNamespace, pod.Namespace).Add(len(g.classes))
		if earlier := g.byProfile[side][profiles[side]]; earlier != nil {
			added.indexed[side] = earlier.indexed[side]
			added.family[side] = earlier.family[side]
		} else {
			g.byProfile[side][profiles[side]] = added
			added.indexed[side] = sided(len(g.classes), side)
			if pod.HasProxy() {
				g.index.add(added.indexed[side], side, g.Networks[side], pod)
			}
			added.family[side] = mix(g.Networks[side].Skeleton(pod), profiles[side].Settings)
		}
		setAt(g.sameProfile, added.indexed[side]).Add(len(g.classes))
	}
	if !slices.ContainsFunc(g.resolvers, func(other *class) bool { return other.settings == added.settings }) {
		g.resolvers = append(g.resolvers, added)
	}
	g.classes = append(g.classes, added)
	return added
}

// fingerprints has the fingerprint of a client and a destination in each mesh.
type fingerprints [2]dataplane.Fingerprint

func (f *fingerprints) digests() [2]uint64 { return [2]uint64{f[Base].Digest, f[Head].Digest} }

func (g *grouper) fingerprint(client *Client, d *Destination) (f fingerprints, err error) {
	for side, network := range g.Networks {
		if f[side], err = network.Fingerprint(client.Request(d.Request, side)); err != nil || g.single {
			return fingerprints{f[side], {Digest: f[side].Digest}}, err
		}
	}
	return f, nil
}

// candidate is a set of clients with equal fingerprints. Conditions can still distinguish them.
type candidate struct {
	fingerprints
	clients Set
}

// groups returns the groups of clients that must be traced to a destination.
func (g *grouper) groups(d *Destination) (groups []group, err error) {
	if d.client != nil {
		return g.appendIndividuals(nil, []*Client{d.client}, d)
	}
	candidates, err := g.candidates(d)
	if err != nil {
		return nil, err
	}
	individuals := slices.Clip(g.anonymous)
	for _, c := range candidates {
		groups, individuals = append(groups, g.refine(c, d)...), g.appendPrincipals(individuals, c, d)
	}
	return g.appendIndividuals(groups, individuals, d)
}

// appendIndividuals adds a group for each client that must be traced.
func (g *grouper) appendIndividuals(groups []group, clients []*Client, d *Destination) ([]group, error) {
	for _, client := range clients {
		f, err := g.fingerprint(client, d)
		if err != nil {
			return nil, err
		}
		changed := f[Base].Digest != f[Head].Digest || d.Redeclared()
		if compared := changed || g.options.Exhaustive || g.single; compared || g.options.WatchReleases {
			if client.alone == nil {
				client.alone = SetOf(client.ID)
			}
			groups = append(groups, group{clients: client.alone, changed: changed, probe: !compared})
		}
	}
	return groups, nil
}

// candidates partitions the workloads by their fingerprints for a destination.
func (g *grouper) candidates(d *Destination) (candidates []*candidate, err error) {
	type key struct {
		digests    [2]uint64
		sidecar    [2]bool
		local      bool // the client can use the Service's short name
		individual int
	}
	parts, err := g.partition(d)
	if err != nil {
		return nil, err
	}
	merged := map[key]*candidate{}
	for _, clients := range parts {
		client := g.Clients[clients.First()]
		f, err := g.fingerprint(client, d)
		if err != nil {
			return nil, err
		}
		k := key{digests: f.digests(), sidecar: client.sidecars(), local: allIn(d.Namespace, client.Sources[:])}
		if g.options.Exhaustive {
			k.individual = client.ID
		}
		if merged[k] == nil {
			merged[k] = &candidate{f, clients}
			candidates = append(candidates, merged[k])
		} else {
			merged[k].clients.AddAll(clients)
		}
	}
	return candidates, nil
}

func (c *Client) sidecars() [2]bool { return [2]bool{c.Pods[Base].HasProxy(), c.Pods[Head].HasProxy()} }

// partKey is equal for the classes that need only one fingerprint for a destination.
type partKey struct {
	treatment [2]uint64 // in each mesh, a family key or the key of a fallback
	local     bool      // they also send requests to the Service's short name
}

// partition divides the workloads into new sets whose members are known to have equal fingerprints.
func (g *grouper) partition(d *Destination) (parts []Set, err error) {
	if g.options.Exhaustive {
		for id := range g.workloads.All {
			parts = append(parts, SetOf(id))
		}
		return parts, nil
	}
	fallbacks, err := g.fallbacksFor(d)
	if err != nil {
		return nil, err
	}
	var specific Set
	owners := g.index.ownersOf(d.Request.Host, d.Request.Header.Get("Host"))
	knowing, positions := g.classesThatKnow(d, owners), map[partKey]int{}
	for id := range knowing.All {
		specific.AddAll(*g.sameProfile[id])
	}
	local := g.byNamespace[d.Namespace]
	if local != nil {
		specific.AddAll(*local)
	}
	// Neighboring classes mostly have the same key. With a Sidecar for each workload, there are thousands of classes.
	var last partKey
	lastIndexed := [2]int{-1, -1}
	position := -1
	byName := usesSearchPath(d.Request.Host)
	for id := range specific.All {
		c := g.classes[id]
		key := partKey{local: local != nil && local.Has(id) && allIn(d.Namespace, g.Clients[c.first].Sources[:])}
		for side, indexed := range c.indexed {
			switch {
			case byName:
				key.treatment[side] = uint64(id)
			case !knowing.Has(indexed):
				key.treatment[side] = fallbacks.keys[sided(id, side)]
			case indexed == lastIndexed[side]:
				key.treatment[side] = last.treatment[side]
			default:
				key.treatment[side] = c.familyKey(side, owners)
			}
		}
		if key != last || position < 0 {
			if _, known := positions[key]; !known {
				positions[key] = len(parts)
				parts = append(parts, nil)
			}
			position = positions[key]
		}
		c.addClientsTo(&parts[position])
		last = key
		lastIndexed = c.indexed
	}
	covered := parts
	for _, f := range fallbacks.groups {
		if !f.classes.SubsetOf(specific) {
			rest := slices.Clone(f.clients)
			for _, part := range covered {
				rest.removeAll(part)
			}
			parts = append(parts, rest)
		}
	}
	return parts, nil
}

// familyKey is equal for the classes of one family that have the same virtual hosts for a destination.
func (c *class) familyKey(side int, owners []*Set) uint64 {
	key := c.family[side]
	for i, classes := range owners {
		if classes.Has(c.indexed[side]) {
			key = mix(key, i)
		}
	}
	return key
}

// usesSearchPath reports whether a name can resolve differently in each namespace.
func usesSearchPath(host string) bool { return strings.Count(host, ".") < 2 && host != calls.Unknown }

// classesThatKnow returns the sided classes for which a destination can differ from an unknown host.
func (g *grouper) classesThatKnow(d *Destination, owners []*Set) (classes Set) {
	for _, owner := range owners {
		classes.AddAll(*owner)
	}
	host := d.Request.Host
	if usesSearchPath(host) {
		for id := range g.sameProfile {
			classes.Add(id)
		}
		return classes
	}
	g.index.addClassesForAddress(&classes, dataplane.ExternalAddress) // their fallback depends on that address
	for _, resolver := range g.resolvers {
		for side, network := range g.Networks {
			for _, record := range network.Resolve(g.Clients[resolver.first].Pods[side], host, d.Request.Port).Records {
				g.index.addClassesForAddress(&classes, record.Address.Addr())
			}
		}
	}
	return classes
}

func (g *grouper) fallbacksFor(d *Destination) (*portFallbacks, error) {
	port := target{hostPort: hostPort{port: d.Request.Port}, scheme: d.Request.Scheme}
	if known := g.fallbacks[port]; known != nil {
		return known, nil
	}
	fallbacks := &portFallbacks{}
	unknown, merged := newDestination(port.scheme, "*", port.port, nil), map[[2]uint64]*fallback{}
	for id, c := range g.classes {
		f, err := g.fingerprint(g.Clients[c.first], unknown)
		if err != nil {
			return nil, err
		}
		k := f.digests()
		for side, pod := range g.Clients[c.first].Pods {
			if k[side] = mix(k[side], c.settings[side]); hasCaptureSettings(pod) {
				k[side] = mix(k[side], id) // the unknown host may have bypassed its sidecar
			}
		}
		fallbacks.keys = append(fallbacks.keys, k[:]...)
		if merged[k] == nil {
			merged[k] = &fallback{}
			fallbacks.groups = append(fallbacks.groups, merged[k])
		}
		merged[k].classes.Add(id)
		c.addClientsTo(&merged[k].clients)
	}
	g.fallbacks[port] = fallbacks
	return fallbacks, nil
}

func hasCaptureSettings(pod *dataplane.Pod) bool {
	outbound, _ := dataplane.CaptureSettings(pod.Proxy())
	return pod.HasProxy() && outbound != ""
}
