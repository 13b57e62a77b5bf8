package dataplane

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/nametable"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// nameQuery identifies an entry of a name table.
type nameQuery struct {
	scope *scope.Scope
	host  string
}

// askDNSProxy returns the answer of a sidecar's DNS proxy for a ServiceEntry host. The agent rotates the addresses of a name, so
// clients use each of them. It forwards the queries for hosts that its name table lacks, and found is then false.
func (n *Network) askDNSProxy(client *Pod, host string, port int) (answer Answer, found bool) {
	if !client.HasProxy() || !client.proxy.AnswersDNS() {
		return answer, false
	}
	s := n.configs.builder(client.proxy.View).scoper.For(client.proxy)
	svc := s.Service(host)
	if svc == nil || svc.Pulled {
		return answer, false
	}
	records := n.nameTableRecords(client.proxy, nameQuery{s, host})
	sameNamespace := slices.DeleteFunc(slices.Clone(client.proxy.View.ServicesByHost(host)), func(other *mesh.Service) bool {
		return other.Namespace != svc.Namespace
	})
	registered := PreferredService(sameNamespace, port)
	return Answer{Records: records, Object: registered.Ref, Registered: registered, isFromDNSProxy: true}, len(records) > 0
}

// nameTableRecords returns the distinct addresses of a name that have the IP family of the first one.
func (n *Network) nameTableRecords(proxy *mesh.Proxy, query nameQuery) []calls.Endpoint {
	records, isKnown := n.configs.names[query]
	if isKnown {
		return records
	}
	for _, text := range nametable.Addresses(query.scope, proxy, query.host) {
		address, err := netip.ParseAddr(text)
		isOtherFamily := len(records) > 0 && records[0].Address.Addr().Is4() != address.Is4()
		isRepeated := slices.ContainsFunc(records, func(r calls.Endpoint) bool { return r.Address.Addr() == address })
		if err == nil && !isOtherFamily && !isRepeated {
			records = append(records, recordFor(address)...)
		}
	}
	n.configs.names[query] = records
	return records
}

// ResolvesByScope reports whether the addresses of a host depend on which of its services a client imports.
func (n *Network) ResolvesByScope(client *Pod, host string) bool {
	return client.HasProxy() && client.proxy.AnswersDNS() && len(client.proxy.View.ServicesByHost(host)) > 1
}

// groupRecords is like groupReplicas, but groups all records of a headless Service only once. The Service can be nil.
func (n *Network) groupRecords(svc *Service, records []calls.Endpoint) []replicaGroup {
	areAll := svc != nil && xdslist.KeyOf(records) == xdslist.KeyOf(svc.records)
	if !areAll || edits.NoShortcuts {
		return n.groupReplicas(records)
	}
	if n.replicas == nil {
		n.replicas = map[*Service][]replicaGroup{}
	}
	if n.replicas[svc] == nil {
		n.replicas[svc] = n.groupReplicas(records)
	}
	return n.replicas[svc]
}

// recordGroups returns the records to trace. Each address of a name table has its own listeners, whereas replicas behave alike.
func (n *Network) recordGroups(answer *Answer, records []calls.Endpoint) []replicaGroup {
	if !answer.isFromDNSProxy {
		return n.groupRecords(answer.target, records)
	}
	groups := make([]replicaGroup, len(records))
	for i := range records {
		groups[i] = replicaGroup{&records[i], 1 / float64(len(records))}
	}
	return groups
}
