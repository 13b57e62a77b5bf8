package history

import "github.com/mesh-audit/mesh-audit/audit/result"

// throttling finds the moment when a pod was throttled in most periods. A pod that has just
// started reads the whole mesh, and tells nothing of how it runs later.
func (h *history) throttling() {
	var worst *pod
	for _, p := range h.pods {
		for _, at := range p.tracks[Throttled] {
			if p.young(at.Time, h.first) || h.out.Throttling != nil && at.Value <= h.out.Throttling.Part {
				continue
			}
			use, _ := p.tracks[CPU].at(at.Time)
			worst, h.out.Throttling = p, &result.Throttling{Time: moment(at.Time), Pod: p.name, Part: at.Value, Use: use, Limit: h.limit(p, CPULimit, at.Time, h.settings.CPU)}
		}
	}
	if worst != nil {
		h.out.Throttling.Quota = h.quota(worst, h.out.Throttling.Limit)
	}
}

// period is the time in seconds for which Linux gives a quota (cfs_period_us of the kubelet).
const period = 0.1

// starting finds how long pods in their first five minutes were throttled much, one after the
// other, while none was judged: the longest time without a value of an older pod that says more.
func (h *history) starting() {
	type most struct{ part, older float64 }
	at := map[int64]most{}
	for _, p := range h.pods {
		for _, v := range p.tracks[Throttled] {
			m := at[v.Time]
			if p.young(v.Time, h.first) {
				m.part = max(m.part, v.Value)
			} else {
				m.older = max(m.older, v.Value)
			}
			at[v.Time] = m
		}
	}
	var now *result.Starting
	last := int64(0)
	for _, time := range h.times(Throttled) {
		m := at[time]
		switch {
		case m.part < result.MuchThrottled || m.older >= result.MuchThrottled:
			continue
		case now == nil || time-last > starting:
			now = &result.Starting{Span: result.Span{From: moment(time)}}
		}
		last, now.To, now.Part = time, moment(time), max(now.Part, m.part)
		if s := h.out.Starting; s == nil || now.To.Sub(now.From) >= s.To.Sub(s.From) {
			h.out.Starting = now
		}
	}
}

// quota bounds what a pod could use before it was throttled. On average it uses no more
// than that; and all that it used in a time, over the throttled periods of that time, is no
// less, as it used up the quota in each of these.
func (h *history) quota(p *pod, limit float64) *[2]float64 {
	const least = 0.05 // of periods, for a bound
	var lower, upper float64
	for _, at := range p.tracks[Throttled] {
		use, ok := p.tracks[CPU].at(at.Time)
		if !ok || p.young(at.Time, h.first) {
			continue
		}
		lower = max(lower, use)
		held := at.Value // of all the time, if it ran in each period
		if count, ok := p.tracks[throttledPeriods].at(at.Time); ok {
			held = count * period
		}
		if bound := use / held; held >= least && (upper == 0 || bound < upper) {
			upper = bound
		}
	}
	if limit > 0 {
		upper = min(upper, limit)
	}
	if upper == 0 || lower > upper {
		return nil
	}
	return &[2]float64{lower, upper}
}
