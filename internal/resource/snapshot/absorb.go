package snapshot

import "maps"

// Absorb moves everything from another Builder into b. The other one must not
// be used afterwards. A caller that reads in pages adds them to a Builder of
// their own first, so that a kind is taken whole or not at all.
func (b *Builder) Absorb(other *Builder) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, o := &b.snap, &other.snap
	others := o.Tables()
	for i, t := range s.Tables() {
		t.absorb(others[i])
	}
	s.AppConfigs = append(s.AppConfigs, o.AppConfigs...)
	s.Gaps = append(s.Gaps, o.Gaps...)
	if len(o.Unhealthy) > 0 && s.Unhealthy == nil {
		s.Unhealthy = map[string]bool{}
	}
	maps.Copy(s.Unhealthy, o.Unhealthy)
	if len(o.Balancers) > 0 && s.Balancers == nil {
		s.Balancers = map[string][]string{}
	}
	maps.Copy(s.Balancers, o.Balancers)
	if s.CRDs == nil {
		s.CRDs = o.CRDs
	} else {
		maps.Copy(s.CRDs, o.CRDs)
	}
	b.endpoints = append(b.endpoints, other.endpoints...)
	maps.Copy(b.hasCA, other.hasCA)
}

// Istiods lists the control planes added so far.
func (b *Builder) Istiods() []Istiod {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.snap.Istiods
}

// Webhooks lists the injection webhooks added so far.
func (b *Builder) Webhooks() []Webhook {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.snap.Webhooks
}
