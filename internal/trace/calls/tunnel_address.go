package calls

import (
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
)

// peerAddressState is the filter state key with the address of a tunnel's client, from Istio 1.32.
const peerAddressState = "io.istio.peer_direct_remote_ip"

// withSourceRanges restates a test of peerAddressState as a test of the source address. Other principals are unchanged.
func withSourceRanges(id *rbacv3.Principal) *rbacv3.Principal {
	match := id.GetFilterState().GetAddressMatch()
	if match == nil || id.GetFilterState().GetKey() != peerAddressState {
		return id
	}
	ranges := &rbacv3.Principal_Set{}
	for _, r := range match.GetRanges() {
		cidr := &corev3.CidrRange{AddressPrefix: r.GetAddressPrefix(), PrefixLen: r.GetPrefixLen()}
		ranges.Ids = append(ranges.Ids, &rbacv3.Principal{Identifier: &rbacv3.Principal_SourceIp{SourceIp: cidr}})
	}
	id = &rbacv3.Principal{Identifier: &rbacv3.Principal_OrIds{OrIds: ranges}}
	if match.GetInvertMatch() {
		return &rbacv3.Principal{Identifier: &rbacv3.Principal_NotId{NotId: id}}
	}
	return id
}
