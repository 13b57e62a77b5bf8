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

// withoutInventedAddresses hides the addresses of synthesized pods and Services, which mean nothing in the reader's cluster.
// It keeps subnets, and the addresses that the change itself writes.
func (v *diffView) withoutInventedAddresses(text string) string {
	if v.Base.Mesh.Assumed+v.Head.Mesh.Assumed+v.Summary.AssumedSidecars == 0 {
		return text
	}
	return inventedAddress.ReplaceAllStringFunc(text, func(address string) string {
		isSubnet := strings.Contains(address, "/") && !strings.HasSuffix(address, "/32")
		writes := func(f result.FieldChange) bool { return strings.Contains(f.Before+" "+f.After, address) }
		if isSubnet || slices.ContainsFunc(v.Inputs, func(in result.Input) bool { return slices.ContainsFunc(in.Fields, writes) }) {
			return address
		}
		if strings.HasPrefix(address, "10.97.") {
			return "SERVICE-IP"
		}
		return "POD-IP"
	})
}

// hideInventedAddresses covers the parts of a finding that quote the analysis.
func (f *changeFinding) hideInventedAddresses() {
	hide := f.view.withoutInventedAddresses
	f.text = hide(f.text)
	f.causeTexts = mapped(f.causeTexts, hide)
	for i := range f.details {
		f.details[i].Text = hide(f.details[i].Text)
	}
	for i := range f.variants {
		f.variants[i].text = hide(f.variants[i].text)
	}
}
