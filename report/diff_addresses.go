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

// quoted returns a name or a message of the analysis without the addresses of synthesized pods and Services.
// Those mean nothing in the reader's cluster.
func (v *diffView) quoted(value string) string {
	if v.Base.Mesh.Assumed+v.Head.Mesh.Assumed+v.Summary.AssumedSidecars == 0 {
		return value
	}
	return inventedAddress.ReplaceAllStringFunc(value, v.shownAddress)
}

// shownChange quotes the Envoy names and values of a change.
func (v *diffView) shownChange(c *result.Change) *result.Change {
	shown := *c
	shown.Resource = v.quoted(c.Resource)
	shown.To = v.quoted(c.To)
	if c.Part != nil {
		shown.Part = new(v.quoted(*c.Part))
	}
	shown.Content = mapped(c.Content, func(f result.FieldChange) result.FieldChange {
		f.Path, f.Before, f.After = v.quoted(f.Path), v.quoted(f.Before), v.quoted(f.After)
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
