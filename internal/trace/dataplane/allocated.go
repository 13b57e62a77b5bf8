package dataplane

import (
	"net/netip"
	"slices"
)

// allocatedRanges contain the addresses that istiod allocates to ServiceEntries. No network routes them
// (Istio pilot/pkg/controllers/ipallocate).
var allocatedRanges = []netip.Prefix{netip.MustParsePrefix("240.240.0.0/16"), netip.MustParsePrefix("2001:2::/48")}

// IsAllocated reports whether an address is in a range that Istio allocates from, so that only a proxy's listener can serve it.
func IsAllocated(address netip.Addr) bool {
	return slices.ContainsFunc(allocatedRanges, func(p netip.Prefix) bool { return p.Contains(address) })
}

// allocatedAddress returns an address of an answer if Istio allocated it, and Istio's DNS proxy gave it to the client.
// Otherwise, it returns the zero address.
func (a *Answer) allocatedAddress(address netip.Addr) netip.Addr {
	if !IsAllocated(address) || !a.isFromDNSProxy {
		return netip.Addr{}
	}
	return address
}

// leavesForAllocatedAddress reports whether a connection passed all proxies without getting a real address.
func (f *Flow) leavesForAllocatedAddress() bool {
	return f.At == nil && f.allocated.IsValid() && f.Destination.Addr() == f.allocated
}
