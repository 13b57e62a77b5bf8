package accept

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// UpgradeGateways handles the gap that earlier releases reported instead of assuming pods for a Gateway without a selector.
// It returns copies of the files in which an entry with the digest of that gap covers the gateway's requests. head can be nil.
func UpgradeGateways(files []*File, d *result.Diff, head *snapshot.Snapshot, paths Paths) (upgraded []*File) {
	if head == nil || !slices.ContainsFunc(files, func(f *File) bool { return len(f.Unanalyzed) > 0 }) {
		return files
	}
	gaps := gatewayGaps(d, head, paths)
	for _, f := range files {
		copied := *f
		copied.Requests = slices.Clone(f.Requests)
		copied.Unanalyzed = nil
		for _, stored := range f.Unanalyzed {
			var requests []Request
			if stored.Digest != "" && slices.ContainsFunc(gaps, func(u unanalyzed) bool { return u.matches(stored) }) {
				requests = gatewayRequests(d, stored.Line)
			}
			copied.Requests = append(copied.Requests, requests...)
			if len(requests) == 0 {
				copied.Unanalyzed = append(copied.Unanalyzed, stored)
			}
		}
		upgraded = append(upgraded, &copied)
	}
	return upgraded
}

// gatewayGaps includes every edited Gateway, because the head does not show whether it had a selector.
func gatewayGaps(d *result.Diff, head *snapshot.Snapshot, paths Paths) []unanalyzed {
	earlier := &result.Diff{Inputs: d.Inputs, Generated: d.Generated, Head: d.Head}
	for i := range head.Gateways {
		if g := &head.Gateways[i]; len(g.Spec.GetSelector()) == 0 {
			earlier.Gaps = append(earlier.Gaps, effect.Unknown("proxy-missing", g.Ref(), effect.Message{}))
		}
	}
	for i := range d.Inputs {
		if ref := d.Inputs[i].Base; ref.Kind == "Gateway" {
			earlier.Gaps = append(earlier.Gaps, effect.Unknown("proxy-missing", ref, effect.Message{}))
		}
	}
	return unanalyzedOf(earlier, paths)[:len(earlier.Gaps)] // the gaps come before the inputs
}

func gatewayRequests(d *result.Diff, line int) (requests []Request) {
	groups := d.ClientsByGroup()
	for i := range d.Calls {
		if c := &d.Calls[i]; c.From.Kind == result.Router && isAcceptable(c) {
			requests = append(requests, Request{Host: hostOf(c), From: groups[c.ClientGroup].Clients, Line: line})
		}
	}
	return requests
}
