package history

import (
	"math"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const (
	parts      = 6               // of a container's time, in each of which its least memory has to grow
	longGrowth = 6 * 3600 * 1000 // milliseconds; a shorter one may be of the first pushes
	muchGrowth = 0.2             // of its least memory
	asMany     = 0.2             // by which connections may differ
)

// growth finds the container whose memory grew most while its connections stayed as they were. The
// least of a time counts: pushes come on top of it, and garbage.
func (h *history) growth() {
	for _, p := range h.pods {
		for i, from := range p.began {
			to := h.last
			if i+1 < len(p.began) {
				to = p.began[i+1] - 1
			}
			from += starting
			if to-from < longGrowth {
				continue
			}
			var least [parts]float64
			for k := range least {
				least[k], _ = p.tracks[Memory].bounds(from+int64(k)*(to-from)/parts, from+int64(k+1)*(to-from)/parts)
				if k > 0 && !(least[k] > least[k-1]) {
					least[parts-1] = 0
					break
				}
			}
			grown := least[parts-1] - least[0]
			fewest, most := p.tracks[Connections].bounds(from, to)
			if !(grown > muchGrowth*least[0]) || math.IsInf(least[parts-1], 1) || !(most > 0 && most-fewest <= asMany*most) || h.out.Growth != nil && int64(grown) <= h.out.Growth.Bytes {
				continue
			}
			h.out.Growth = &result.MemoryGrowth{Span: result.Span{From: moment(from), To: moment(to)}, Pod: p.name, Least: int64(least[0]), Bytes: int64(grown)}
			if limit := h.limit(p, MemoryLimit, to, float64(h.settings.Memory)); limit > least[parts-1] {
				h.out.Growth.Full = int((limit - least[parts-1]) / grown * float64(to-from) * (parts - 1) / parts / 1000)
			}
		}
	}
}

// bounds are the least and the highest value between two times; +Inf and -Inf: there is none.
func (t track) bounds(from, to int64) (least, most float64) {
	least, most = math.Inf(1), math.Inf(-1)
	for _, p := range t {
		if from <= p.Time && p.Time < to {
			least, most = min(least, p.Value), max(most, p.Value)
		}
	}
	return least, most
}
