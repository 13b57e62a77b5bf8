package suggest

import (
	"cmp"
	"slices"
)

// Unscoped describes the proxies of a namespace to which no Sidecar applies.
type Unscoped struct {
	Namespace string `json:"namespace"`
	Bytes     int64  `json:"bytes"` // the configuration that they receive
	// True if the traffic data is not yet enough to propose their Sidecar.
	NeedsData bool `json:"needsData,omitempty"`
	// True if a Sidecar selects other workloads of the namespace.
	Partial bool `json:"partial,omitempty"`
}

// listUnscoped finds the namespaces that a rollout of Sidecars has not reached, largest first.
// It omits a namespace if most of its configuration belongs to workloads for which more data would not help.
func (p *proposer) listUnscoped() {
	if len(p.snap.Sidecars) == 0 {
		return
	}
	current := sizesOf(p.current.Audit)
	byNamespace := p.targetsByNamespace()
	for _, t := range p.targets {
		if t.applied != nil {
			continue
		}
		u := Unscoped{Namespace: t.namespace, Bytes: current.of(t.clients).bytes(), Partial: len(byNamespace[t.namespace]) > 1}
		u.NeedsData = slices.ContainsFunc(t.clients, func(c *client) bool { return p.ownKeptReason(t, c).awaitsData() })
		if p.significant(u.Bytes) && 2*current.of(p.keepingForGood(t)).bytes() < u.Bytes {
			p.report.Unscoped = append(p.report.Unscoped, u)
		}
	}
	slices.SortStableFunc(p.report.Unscoped, func(a, b Unscoped) int { return cmp.Compare(b.Bytes, a.Bytes) })
}

// keepingForGood returns the clients for which more data would not help, and those that would share a Sidecar with one.
func (p *proposer) keepingForGood(t *target) (keeping []*client) {
	isLasting := func(c *client) bool {
		reason := p.ownKeptReason(t, c)
		return reason != "" && !reason.awaitsData()
	}
	rest := t.clients
	for _, a := range p.applications(t) {
		rest = without(rest, a.clients)
		if slices.ContainsFunc(a.clients, isLasting) {
			keeping = append(keeping, a.clients...)
		}
	}
	if slices.ContainsFunc(rest, isLasting) {
		keeping = append(keeping, rest...)
	}
	return keeping
}

// awaitsData reports whether the reason ends once there is enough recent traffic data.
func (r KeptReason) awaitsData() bool {
	return slices.Contains([]KeptReason{KeptShortPeriod, KeptNotReported, KeptJobNotRun, KeptExpired}, r)
}
