package capacity

import "github.com/mesh-audit/mesh-audit/audit/result"

func (e *istiod) measuredPods() []result.ScrapedPod {
	if e.Scraped == nil {
		return nil
	}
	return e.Scraped.Pods
}

// unexplained returns the most bytes that a pod uses above its predicted steady memory.
func (e *istiod) unexplained() float64 {
	var most int64
	for _, p := range e.measuredPods() {
		most = max(most, p.Resident-p.Quiet)
	}
	return float64(most)
}

// raiseToRecentHigh keeps a scenario's peak at or above every pod's 7-day high. It returns the pod that raised the peak, or "".
// The high is not a multiplier, because it can come from a restart. It includes pages that the kernel can reclaim,
// so it cannot prove that a pod would be OOM-killed.
func (e *istiod) raiseToRecentHigh(c *result.Case) (pod string) {
	raise := func(high int64, name string) {
		high -= int64(e.savedShare * float64(high))
		if high > c.Peak {
			c.Peak = high
			pod = name
		}
	}
	for _, p := range e.measuredPods() {
		raise(p.Highest, p.Name)
	}
	for _, p := range e.replaced {
		raise(p.Highest, "the replaced pod "+p.Pod)
	}
	if c.Verdict == result.Fits && ofMemory(*c) > comfortable {
		c.Verdict = result.Tight
	}
	return pod
}

// reducesLoad reports whether a what-if scenario gives the busiest pod fewer connections or less configuration than the same
// scenario does today. The recent high then says nothing about it.
func (e *istiod) reducesLoad(m *moment, scenario int, l *podLoad) bool {
	if !m.event {
		return false
	}
	const roundingError = 1024 // bytes
	today := e.loadOf(&e.Load, e.loads[scenario].connections, &m.settings)
	return l.peak() < today.peak()-roundingError
}
