package declared

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/tlssecret"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// newUncertifiedHosts returns a failure for each new host that is served only over HTTPS, and that its Certificate omits.
func (c *checker) newUncertifiedHosts(base *checker) (failures []*Failure) {
	uncertified := sync.OnceValue(func() map[string]result.Ref { return tlssecret.Uncertified(c.Mesh) })
	known := map[string]bool{}
	for _, r := range base.routes {
		known[r.host] = true
	}
	for _, r := range c.routes {
		if known[r.host] || r.gateway == meshGateway || r.rejects() || isInternal(r.view, r.host) || uncertified()[r.host].IsZero() {
			continue
		}
		known[r.host] = true
		examples := c.gatewayRequests(r)
		if len(examples) == 0 || slices.ContainsFunc(examples, func(e dataplane.Request) bool { return e.Scheme != dataplane.HTTPS }) {
			continue
		}
		cause := result.Cause{Object: uncertified()[r.host], Field: "spec.dnsNames", Text: "the certificate does not cover " + r.host}
		f := &Failure{Request: examples[0], Client: c.Pod(examples[0].Source), Reason: NotInCertificate, Cause: cause}
		failures = append(failures, f.of(r, result.NewRoute))
	}
	return failures
}
