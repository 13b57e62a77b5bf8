package diff

import "github.com/mesh-audit/mesh-audit/audit/result"

// count adds a pair's proxies to the summary.
func (c *comparer) count(p *pair) {
	s := &c.out.Summary
	if p.assumedFor != "" {
		s.AssumedSidecars++
		if p.changed {
			s.AssumedChanged++
		}
		return
	}
	if p.headAssumed && c.hasRealGateway {
		if p.changed {
			s.AssumedGatewaysChanged++
		}
		return
	}
	s.Idle += p.idle
	if p.changed {
		s.Changed += p.running()
		s.IdleChanged += p.idle
	}
	if p.running() == 0 {
		return
	}
	s.Proxies += p.running()
	if p.baseAssumed || p.headAssumed { // its size is only a lower bound
		return
	}
	isFirst := s.MostGrowth == result.Growth{}
	growth := result.Growth{Base: p.base.Bytes.Total, Head: p.head.Bytes.Total}
	if isFirst || growth.Percent() < s.LeastGrowth.Percent() {
		s.LeastGrowth = growth
	}
	if isFirst || growth.Percent() > s.MostGrowth.Percent() {
		s.MostGrowth = growth
	}
}

// assumedGatewayBytes returns the part of the mesh's total that belongs to assumed gateways.
func (s *side) assumedGatewayBytes() (total int64) {
	for i := range s.Proxies {
		if p := &s.Proxies[i]; p.AssumedGateway && !p.Idle {
			total += s.groups[p.Group].Bytes.Total
		}
	}
	return total
}

func (c *comparer) countChanges() {
	s := &c.out.Summary
	for _, e := range c.entries {
		switch e.change.Kind {
		case result.Lost:
			s.Lost += e.count
		case result.Gained:
			s.Gained += e.count
		case result.Moved:
			s.Moved++
		case result.Changed:
			s.Altered++
		case result.ResizedOnly:
			s.Resized++
		}
	}
}
