// Package nametable builds the table from which the DNS proxy of an Istio agent answers queries (NDS; SIZE-26;
// Istio pkg/dns/server/name_table.go).
package nametable

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Table has an entry for each name.
type Table map[string]*entry

type entry struct {
	addresses            []string
	registry             string // "Kubernetes" or "External"
	shortName, namespace string
}

// Build returns the table of a proxy that has DNS proxying enabled.
func Build(s *scope.Scope, p *mesh.Proxy) Table {
	return build(s, p, func(*scope.Service) bool { return true })
}

// Addresses returns the addresses that such a proxy has for the host of a service. It returns nil if the proxy forwards the query.
func Addresses(s *scope.Scope, p *mesh.Proxy, host string) []string {
	table := build(s, p, func(svc *scope.Service) bool { return svc.Host == host })
	if table[host] == nil {
		return nil
	}
	return table[host].addresses
}

func build(s *scope.Scope, p *mesh.Proxy, isWanted func(*scope.Service) bool) Table {
	table := Table{}
	for _, l := range s.Named {
		for _, svc := range l.Services {
			if svc.Service != nil && !svc.Pulled && isWanted(svc) {
				table.add(svc, p)
			}
		}
	}
	return table
}

func (table Table) add(svc *scope.Service, p *mesh.Proxy) {
	var addresses []string
	headless := false
	for _, address := range svc.AddressesFor(p) {
		headless = address == mesh.UnspecifiedIPv4
		if headless {
			break
		}
		if envoy.IsAddress(address) {
			addresses = append(addresses, address)
		}
	}
	if headless && svc.Resolution == mesh.Passthrough && len(svc.Ports) > 0 {
		addresses = append(addresses, table.addPods(svc, p)...)
	}
	if len(addresses) == 0 {
		return
	}
	info := &entry{addresses: addresses, registry: registryOf(svc.Service)}
	if svc.Kubernetes && !strings.HasSuffix(svc.Host, ".clusterset.local") {
		info.shortName, info.namespace = svc.Name, svc.Namespace
	}
	switch known := table[svc.Host]; {
	case known == nil, known.registry != "Kubernetes" && svc.Kubernetes:
		table[svc.Host] = info
	case known.registry != "Kubernetes":
		known.addresses = append(slices.Clone(known.addresses), addresses...)
	}
}

func registryOf(svc *mesh.Service) string {
	if svc.Kubernetes {
		return "Kubernetes"
	}
	return "External"
}

// addPods adds the names of a headless service's pods, and returns the
// addresses that the service's own name has.
func (table Table) addPods(svc *scope.Service, p *mesh.Proxy) []string {
	var own []string
	local, remote := map[string]*entry{}, map[string]*entry{}
	rows, known := p.View.EndpointsByPort(svc.Service, svc.Ports[0].Number), map[string]bool{}
	if p.View.Behaviours.NamesOfAllPorts {
		rows = p.View.EndpointsOfAllPorts(svc.Service)
	}
	for _, row := range rows {
		if !envoy.IsAddress(row.Address) || !svc.PublishNotReady && row.Health != mesh.Healthy || known[row.Address] {
			continue
		}
		known[row.Address] = p.View.Behaviours.NamesOfAllPorts
		addresses := append([]string{row.Address}, row.Extra...)
		if row.Subdomain != "" && row.OnNetworkOf(p) {
			_, domain, ok := strings.Cut(svc.Host, ".")
			if !ok {
				continue
			}
			pods := local
			if !row.InClusterOf(p) {
				pods = remote
			}
			short := row.Hostname + "." + row.Subdomain
			info := pods[short+"."+domain]
			if info == nil {
				info = &entry{registry: registryOf(svc.Service), shortName: short, namespace: svc.Namespace}
				pods[short+"."+domain] = info
			}
			info.addresses = append(info.addresses, addresses...)
		}
		if p.View.InHeadlessRecords(p, row.Backend) {
			own = append(own, addresses...)
		}
	}
	for name, info := range remote {
		if local[name] == nil {
			table[name] = info
		}
	}
	for name, info := range local {
		table[name] = info
	}
	return own
}

// Digest returns a hash of the table, or 0 if digests are off.
func (table Table) Digest(on envoy.Digests) result.Digest {
	if !on {
		return 0
	}
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(table)) {
		info := table[name]
		texts = append(append(texts, name, info.registry, info.shortName, info.namespace), info.addresses...)
	}
	return on.Join(nil, texts...)
}

// Size returns the size of the table as an istio.networking.nds.v1.NameTable message.
func (table Table) Size() (total int64) {
	for name, info := range table {
		total += int64(entrySize(name, info))
	}
	return total
}

// EntrySize returns the part of Size that one of the table's names takes.
func (table Table) EntrySize(name string) int { return entrySize(name, table[name]) }

func entrySize(name string, info *entry) int {
	field := func(s string) int {
		if s == "" {
			return 0
		}
		return 1 + protowire.SizeBytes(len(s))
	}
	value := field(info.registry) + field(info.shortName) + field(info.namespace)
	for _, address := range info.addresses {
		value += 1 + protowire.SizeBytes(len(address))
	}
	return 1 + protowire.SizeBytes(1+protowire.SizeBytes(len(name))+1+protowire.SizeBytes(value))
}
