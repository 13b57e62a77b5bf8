package diff

import "github.com/mesh-audit/mesh-audit/audit/result"

// EndpointPush returns the bytes of Envoy configuration that istiod pushes when one endpoint of a service changes.
// The service's HTTP field must be set.
func EndpointPush(a *result.Audit, s *result.Service) (bytes int64) {
	both := newSide(a)
	c := &comparer{
		base: both, head: both, out: &result.Diff{},
		facts: map[*result.Scope]*scopeFacts{}, gained: map[scopePair]*gains{}, listFacts: map[[2]listID]*scopeFacts{},
	}
	e := &event{object: objectOf(s.Ref), hosts: []string{s.Host}}
	if s.Headless && s.Ref.Kind == "Service" {
		e.headless = headlessKind(s)
	}
	c.setInterest([]*event{e})
	for i := range a.Groups {
		p := &pair{base: &a.Groups[i], head: &a.Groups[i]}
		bytes += int64(p.head.Proxies) * c.deliver(p, c.endpoints(p, e)).bytes()
	}
	return bytes
}
