package dataplane

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// serviceRangesOf returns the ranges of a list that might contain a cluster's Services. A single address is too small for that.
func serviceRangesOf(list string) (ranges []netip.Prefix) {
	for _, cidr := range splitList(list) {
		prefix, err := netip.ParsePrefix(cidr)
		overlapsCluster := naming.MightBeInCluster(prefix.Addr()) || slices.ContainsFunc(naming.ClusterRanges, prefix.Overlaps)
		if err == nil && !prefix.IsSingleIP() && overlapsCluster {
			ranges = append(ranges, prefix.Masked())
		}
	}
	return ranges
}

// capturedRanges are the parts of the mesh-wide outbound IP ranges that might contain Services.
type capturedRanges struct {
	includesAll        bool
	included, excluded []netip.Prefix
}

func capturedRangesOf(defaults map[string]string) capturedRanges {
	included, isSet := defaults[includeOutboundRanges]
	return capturedRanges{
		includesAll: !isSet || slices.Contains(splitList(included), "*"),
		included:    serviceRangesOf(included),
		excluded:    serviceRangesOf(defaults[excludeOutboundRanges]),
	}
}

func (r capturedRanges) contains(address netip.Addr) bool {
	isWithin := func(prefix netip.Prefix) bool { return prefix.Contains(address) }
	return (r.includesAll || slices.ContainsFunc(r.included, isWithin)) && !slices.ContainsFunc(r.excluded, isWithin)
}

// MightReleaseServices reports whether new mesh-wide capture settings stop capturing a range that might contain the Services.
// It is false if the settings cannot capture any Service, because traces then show the bypass; see IgnoresDefaultRanges.
func MightReleaseServices(before, after map[string]string) bool {
	old, current := capturedRangesOf(before), capturedRangesOf(after)
	includesNone := !current.includesAll && len(current.included) == 0
	if includesNone || hasAddress(after[excludeOutboundRanges], netip.IPv4Unspecified()) {
		return false
	}
	isReleased := func(address netip.Addr) bool {
		return naming.MightBeInCluster(address) && old.contains(address) && !current.contains(address)
	}
	// A released range begins at the start of one of these ranges, or just past its end.
	ranges := slices.Concat(naming.ClusterRanges, old.included, old.excluded, current.included, current.excluded)
	return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return isReleased(r.Addr()) || isReleased(lastAddress(r).Next()) })
}

func lastAddress(prefix netip.Prefix) netip.Addr {
	octets := prefix.Addr().AsSlice()
	for bit := prefix.Bits(); bit < prefix.Addr().BitLen(); bit++ {
		octets[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(octets) // the length is that of an address
	return last
}
