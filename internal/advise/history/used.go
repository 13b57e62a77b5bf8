package history

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// used finds when pods used most of their processors and memory.
func (h *history) used() {
	if p := h.fullest(CPU, CPULimit, h.settings.CPU); p != nil {
		h.out.Processors = &result.Processors{Time: moment(p.at), Pod: p.pod, Used: p.used, Limit: p.limit}
	}
	if p := h.fullest(Memory, MemoryLimit, float64(h.settings.Memory)); p != nil {
		h.out.Memory = &result.Memory{Time: moment(p.at), Pod: p.pod, Used: int64(p.used), Limit: int64(p.limit)}
	}
}

// peak is when something was nearest to its limit; limit 0: not known.
type peak struct {
	at          int64
	pod         string
	used, limit float64
}

// fullest finds the pod that was nearest to its limit, or else used most; given is the limit
// where no series has it. nil: nothing was used.
func (h *history) fullest(what, limits string, given float64) *peak {
	for _, p := range h.pods { // a pod that ended may have no series of its limit any more
		for _, at := range p.tracks[limits] {
			given = max(given, at.Value)
		}
	}
	most, out := 0.0, (*peak)(nil)
	for _, p := range h.pods {
		for _, at := range p.tracks[what] {
			if what == CPU && p.young(at.Time, h.first) { // it reads the whole mesh
				continue
			}
			limit := h.limit(p, limits, at.Time, given)
			if part := at.Value / cmp.Or(limit, 1<<40); part > most {
				most, out = part, &peak{at.Time, p.name, at.Value, limit}
			}
		}
	}
	return out
}

// limit is a pod's own at a time, or the given one.
func (h *history) limit(p *pod, what string, at int64, given float64) float64 {
	if own, ok := p.tracks[what].at(at); ok {
		return own
	}
	return given
}
