package dataplane

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// addressClaims indexes the addresses for which ServiceEntries create listeners or filter chains.
type addressClaims struct {
	byPort  map[int][]netip.Prefix
	partial map[claimedPort][]netip.Prefix // see partialClaims
}

type claimedPort struct {
	service *Service
	port    int
}

func indexClaims(view *mesh.View) addressClaims {
	claims := addressClaims{map[int][]netip.Prefix{}, map[claimedPort][]netip.Prefix{}}
	for _, svc := range view.Services {
		if addresses := DeclaredRange(svc); addresses.IsValid() {
			for _, port := range svc.Ports {
				claims.byPort[port.Number] = append(claims.byPort[port.Number], addresses)
			}
		}
	}
	return claims
}

// DeclaredRange returns the address or CIDR range of a ServiceEntry's service. The result is invalid if there is none.
func DeclaredRange(svc *mesh.Service) netip.Prefix {
	if svc.Entry == nil || len(svc.Entry.Spec.GetAddresses()) == 0 {
		return netip.Prefix{}
	}
	if address, err := netip.ParseAddr(svc.Address); err == nil {
		return netip.PrefixFrom(address, address.BitLen())
	}
	prefix, _ := netip.ParsePrefix(svc.Address)
	return prefix
}

// partialClaims returns the ranges that contain some, but not all, addresses of a headless Service. The longest prefix is first.
func (c addressClaims) partialClaims(svc *Service, port int) []netip.Prefix {
	key := claimedPort{svc, port}
	partial, isKnown := c.partial[key]
	if isKnown {
		return partial
	}
	records := svc.addressRecords()
	for _, prefix := range c.byPort[port] {
		differsFromFirst := func(e calls.Endpoint) bool {
			return prefix.Contains(e.Address.Addr()) != prefix.Contains(records[0].Address.Addr())
		}
		if slices.ContainsFunc(records, differsFromFirst) {
			partial = append(partial, prefix)
		}
	}
	slices.SortStableFunc(partial, func(a, b netip.Prefix) int { return b.Bits() - a.Bits() })
	c.partial[key] = partial
	return partial
}

// groupRecordsByClaim is like recordGroups, but separates the replicas whose addresses belong to different ServiceEntries.
func (n *Network) groupRecordsByClaim(f *Flow, answer *Answer, records []calls.Endpoint) (groups []replicaGroup) {
	var claims []netip.Prefix
	if answer.target != nil && len(records) > 1 {
		claims = n.registry(f.At.view).claims.partialClaims(answer.target, f.Request.Port)
	}
	if len(claims) == 0 {
		return n.recordGroups(answer, records)
	}
	byClaim := make([][]calls.Endpoint, 1+len(claims)) // the unclaimed records are first
	for _, record := range records {
		i := 1 + slices.IndexFunc(claims, func(prefix netip.Prefix) bool { return prefix.Contains(record.Address.Addr()) })
		byClaim[i] = append(byClaim[i], record)
	}
	for _, alike := range byClaim {
		for _, group := range n.groupReplicas(alike) {
			group.share *= float64(len(alike)) / float64(len(records))
			groups = append(groups, group)
		}
	}
	return groups
}
