package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// inventedAddress matches an address or subnet in the ranges of synthesized pods (10.244.0.0/14), synthesized cluster IPs (10.97.0.0/16)
// and placeholder backends (241.0.0.0/8).
var inventedAddress = regexp.MustCompile(`\b(10\.(24[4-7]|97)|241\.\d+)\.\d+\.\d+(/\d+)?`)

// shownChange returns a change whose Envoy names and values have no address of a synthesized pod or Service.
// Those mean nothing in the reader's cluster.
func (v *diffView) shownChange(c *result.Change) *result.Change {
	if v.Base.Mesh.Assumed+v.Head.Mesh.Assumed+v.Summary.AssumedSidecars == 0 {
		return c
	}
	hide := func(value string) string { return inventedAddress.ReplaceAllStringFunc(value, v.shownAddress) }
	shown := *c
	shown.Resource = hide(c.Resource)
	shown.To = hide(c.To)
	if c.Part != nil {
		shown.Part = new(hide(*c.Part))
	}
	shown.Content = mapped(c.Content, func(f result.FieldChange) result.FieldChange {
		f.Path, f.Before, f.After = hide(f.Path), hide(f.Before), hide(f.After)
		return f
	})
	return &shown
}

// shownAddress keeps subnets, and the addresses that the change itself writes.
func (v *diffView) shownAddress(address string) string {
	isSubnet := strings.Contains(address, "/") && !strings.HasSuffix(address, "/32")
	writes := func(f result.FieldChange) bool { return strings.Contains(f.Before+" "+f.After, address) }
	switch {
	case isSubnet, slices.ContainsFunc(v.Inputs, func(in result.Input) bool { return slices.ContainsFunc(in.Fields, writes) }):
		return address
	case strings.HasPrefix(address, "10.97."):
		return "SERVICE-IP"
	}
	return "POD-IP"
}
