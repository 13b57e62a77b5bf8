package wds

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// addClusters adds the global Services and the workloads of the other clusters, and replaces the workloads of other
// networks with their gateways (AMC-3 to AMC-6; Istio pilot/pkg/serviceregistry/ambient/multicluster.go).
func (b *builder) addClusters() {
	for _, view := range b.view.Ambient.Remotes {
		remote := b.forCluster(view)
		remote.addServices()
		remote.addWorkloads()
		for _, s := range remote.Services {
			b.mergeService(s)
		}
		b.Workloads = append(b.Workloads, remote.Workloads...)
	}
	b.useMergedServices()
	b.splitHorizon()
	for i := range b.view.Ambient.Gateways {
		b.Workloads = append(b.Workloads, b.gatewayWorkload(&b.view.Ambient.Gateways[i]))
	}
}

// forCluster returns a builder for a remote cluster, to whose workloads the config cluster's policies apply.
func (b *builder) forCluster(view *mesh.View) *builder {
	remote := *b
	remote.view = view
	remote.selectingServices = selectorIndex[*Service]{}
	remote.Config = &Config{cluster: view.Cluster, servicesByHost: map[string][]*Service{}}
	return &remote
}

// mergeService adds a remote cluster's global Service, or only its addresses if an earlier cluster defines it.
func (b *builder) mergeService(remote *Service) {
	merged := b.Service(remote.Namespace, remote.Hostname)
	if merged == nil {
		i, _ := slices.BinarySearchFunc(b.Services, remote.name, func(s *Service, name string) int { return strings.Compare(s.name, name) })
		b.Services = slices.Insert(b.Services, i, remote)
		b.servicesByHost[remote.Hostname] = append(b.servicesByHost[remote.Hostname], remote)
		return
	}
	if !merged.Global {
		return
	}
	all := slices.Concat(merged.AllAddresses(), remote.AllAddresses())
	slices.SortFunc(all, func(x, y NetworkAddress) int { return strings.Compare(x.String(), y.String()) })
	merged.merged = slices.Compact(all)
}

// useMergedServices makes the workloads of remote clusters endpoints of the Services that istiod sends.
func (b *builder) useMergedServices() {
	for _, w := range b.Workloads {
		for i := range w.Services {
			own := w.Services[i].Service
			w.Services[i].Service = b.Service(own.Namespace, own.Hostname)
		}
	}
}

// splitHorizon replaces the workloads of each other network with one workload for each global Service. The Service lists
// their identities instead.
func (b *builder) splitHorizon() {
	type group struct {
		network string
		service *Service
	}
	capacities := map[group]uint32{}
	identities := map[*Service]map[string]bool{}
	isRemote := func(w *Workload) bool { return w.Network != b.view.Ambient.Network }
	for _, w := range b.Workloads {
		for _, served := range w.Services {
			s := served.Service
			if !isRemote(w) || !s.Global {
				continue
			}
			capacities[group{w.Network, s}] += max(w.Capacity, 1)
			if identities[s] == nil {
				identities[s] = map[string]bool{}
			}
			identities[s][b.view.Identity(w.Namespace, w.ServiceAccount)] = true
		}
	}
	b.Workloads = slices.DeleteFunc(b.Workloads, isRemote)
	for s, names := range identities {
		s.SubjectAltNames = slices.Sorted(maps.Keys(names))
	}
	for key, capacity := range capacities {
		if gateway := b.gatewayOf(key.network); gateway != nil {
			b.Workloads = append(b.Workloads, b.splitHorizonWorkload(key.service, gateway, capacity))
		} else {
			key.service.UnreachableNetworks = append(key.service.UnreachableNetworks, key.network)
			slices.Sort(key.service.UnreachableNetworks)
		}
	}
}

// gatewayOf returns the gateway of a network that sorts first by namespace, name and address, or nil.
// Before 1.29.8, 1.30.5 and 1.31.2, istiod takes any of them (AMC-5).
func (b *builder) gatewayOf(network string) (first *mesh.AmbientGateway) {
	key := func(g *mesh.AmbientGateway) string { return g.Namespace + "/" + g.Name + "/" + g.Address }
	for i := range b.view.Ambient.Gateways {
		g := &b.view.Ambient.Gateways[i]
		if g.Network == network && (first == nil || key(g) < key(first)) {
			first = g
		}
	}
	return first
}

func (b *builder) splitHorizonWorkload(s *Service, g *mesh.AmbientGateway, capacity uint32) *Workload {
	t := b.baseTemplate(s.Namespace)
	t.Network = g.Network
	t.ClusterID = g.ClusterID
	t.Capacity = capacity
	t.WorkloadType = workloadTypes["Pod"]
	t.HBONE = true
	t.NetworkGateway = g
	t.Services = []ServicePorts{{Service: s, Ports: s.Ports}}
	uid := strings.Join([]string{g.Network, "SplitHorizonWorkload", g.Namespace, g.Name, g.Address, s.name}, "/")
	return &Workload{UID: uid, Name: uid, Template: t, Source: g.Meta}
}

func (b *builder) gatewayWorkload(g *mesh.AmbientGateway) *Workload {
	uid := "NetworkGateway/" + g.Network + "/" + g.Address + "/" + strconv.Itoa(g.Port)
	t := &Template{Namespace: g.Namespace, Network: g.Network, ServiceAccount: g.ServiceAccount, TrustDomain: b.trustDomain()}
	w := &Workload{UID: uid, Name: uid, Addresses: parseAddresses(g.Address), Template: t, Source: g.Meta}
	if len(w.Addresses) == 0 {
		w.Hostname = g.Address
	}
	return w
}

// NetworkAddress is an address or a range in a network.
type NetworkAddress struct {
	Network string
	Prefix  netip.Prefix
}

func (a NetworkAddress) String() string { return a.Network + "/" + a.Prefix.String() }

// AllAddresses returns the addresses of a service in all clusters.
func (s *Service) AllAddresses() []NetworkAddress {
	if s.merged != nil {
		return s.merged
	}
	all := make([]NetworkAddress, len(s.Addresses))
	for i, prefix := range s.Addresses {
		all[i] = NetworkAddress{s.Network, prefix}
	}
	return all
}

// AddressesIn returns the addresses at which the ztunnels of a network recognize a service.
func (s *Service) AddressesIn(network string) (out []netip.Prefix) {
	if s.merged == nil && s.Network == network {
		return s.Addresses
	}
	for _, address := range s.merged {
		if address.Network == network {
			out = append(out, address.Prefix)
		}
	}
	return out
}
