package costtext

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// exceededLimits counts the proxies that may exceed their memory limits, and names the worst. It is empty if there are none.
func exceededLimits(proxies []result.Proxy) string {
	used := func(p *result.Proxy) float64 { return float64(p.Memory.PeakBytes) / float64(p.Memory.LimitBytes) }
	var worst *result.Proxy
	count := 0
	for i := range proxies {
		p := &proxies[i]
		if !p.Memory.MayExceedLimit {
			continue
		}
		count++
		if worst == nil || used(p) > used(worst) {
			worst = p
		}
	}
	if worst == nil {
		return ""
	}
	m := worst.Memory
	need := textui.Memory(m.PeakBytes)
	if m.PeakBytes <= m.LimitBytes {
		need += " plus its agent and traffic"
	}
	limit := textui.Memory(m.LimitBytes)
	if m.LimitAssumed {
		limit += " (assumed)"
	}
	return fmt.Sprintf("%s memory. %s/%s needs up to %s, and its limit is %s. For the fix, run lint --rule MA4006.",
		textui.Count(count, "proxy may run out of", "proxies may run out of"), worst.Namespace, worst.Name, need, limit)
}
