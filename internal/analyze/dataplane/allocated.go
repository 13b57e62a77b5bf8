package dataplane

import (
	"net/netip"
	"slices"
)

// allocatedRanges contain the addresses that istiod allocates to ServiceEntries. No network routes them
// (Istio pilot/pkg/controllers/ipallocate).
var allocatedRanges = []netip.Prefix{netip.MustParsePrefix("240.240.0.0/16"), netip.MustParsePrefix("2001:2::/48")}

// allocatedAddress returns the address that Istio's DNS proxy gives a client for a ServiceEntry, if it is an allocated one.
// Otherwise, it returns the zero address.
func (n *Network) allocatedAddress(client *Pod, answer *Answer) netip.Addr {
	if answer.Registered == nil || answer.Service != nil || len(answer.Records) != 1 {
		return netip.Addr{}
	}
	address := answer.Records[0].Address.Addr()
	isAllocated := slices.ContainsFunc(allocatedRanges, func(p netip.Prefix) bool { return p.Contains(address) })
	if !isAllocated || !client.UsesZtunnelDNS() && !n.inNameTable(client, answer.Registered.Host) {
		return netip.Addr{}
	}
	return address
}

// inNameTable reports whether a sidecar's DNS proxy answers for a host. It forwards the queries for hosts that are not imported.
func (n *Network) inNameTable(client *Pod, host string) bool {
	if !client.HasProxy() || !client.proxy.AnswersDNS() {
		return false
	}
	svc := n.configs.builder(client.proxy.View).scoper.For(client.proxy).Service(host)
	return svc != nil && !svc.Pulled
}

// leavesForAllocatedAddress reports whether a connection passed all proxies without getting a real address.
func (f *Flow) leavesForAllocatedAddress() bool {
	return f.At == nil && f.allocated.IsValid() && f.Destination.Addr() == f.allocated
}
