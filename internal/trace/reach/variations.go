package reach

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// variationIndex finds the classes that can treat a destination differently from their reference, such as the one namespace
// that sees a private Service. Its sets have values of class.indexed.
type variationIndex struct {
	references [2]map[sharedProfile]*calls.References // by dataplane.Network.OutboundFaults and settings
	classes    [2]map[*calls.Proxy]int                // of the references

	hosts     hostIndex
	byAddress map[netip.Addr]*Set
	byPort    map[int]*Set
}

func newVariationIndex() *variationIndex {
	return &variationIndex{
		references: [2]map[sharedProfile]*calls.References{{}, {}}, classes: [2]map[*calls.Proxy]int{{}, {}},
		hosts: newHostIndex(), byAddress: map[netip.Addr]*Set{}, byPort: map[int]*Set{},
	}
}

// indexConfig indexes the configuration of a sidecar, or only its variations. It returns the value for class.reference.
func (g *grouper) indexConfig(class int, pod *dataplane.Pod, profile dataplane.Profile) int {
	side, x := sideOf(class), g.variations
	network := g.Networks[side]
	key := sharedProfile{network.OutboundFaults(pod), profile.Settings}
	if x.references[side][key] == nil || g.options.Exhaustive {
		x.references[side][key] = &calls.References{}
	}
	config := profile.Envoy.WithoutOverrides()
	reference, variations := x.references[side][key].Vary(network.Analyzer, config)
	if reference == config {
		x.classes[side][config] = class
		g.index.add(class, side, network, pod)
		g.index.skeletons[class] = mix(network.Skeleton(pod), profile.Settings)
	}
	for _, v := range variations {
		g.index.addChain(class, side, pod, v.ChainMatch) // it can name further destinations
		x.add(class, v)
	}
	return x.classes[side][reference]
}

func (x *variationIndex) add(class int, v calls.Variation) {
	switch address := v.Address.Addr(); {
	case v.OnlyDomains:
		for id, domains := range v.Domains {
			x.hosts.add(class, hostOwner{virtualHost: id}, domains)
		}
	case !v.Bound && !address.IsUnspecified():
		setAt(x.byAddress, address).Add(class)
	case !v.Bound && len(v.ServerNames) > 0 && len(v.Prefixes) == 0:
		x.hosts.add(class, hostOwner{serverNames: &v.ServerNames[0]}, v.ServerNames)
	default:
		setAt(x.byPort, int(v.Address.Port())).Add(class)
	}
}

func (x *variationIndex) classesFor(hosts []string, addresses []netip.Addr, port int) Set {
	sets := append(x.hosts.ownersOf(hosts...), x.byPort[port])
	for _, address := range addresses {
		sets = append(sets, x.byAddress[address])
	}
	return unionOf(slices.DeleteFunc(sets, func(classes *Set) bool { return classes == nil }))
}
