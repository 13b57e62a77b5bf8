package history

import (
	"math"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// skew finds how connections were spread at the end, and when they were least even.
func (h *history) skew() {
	worst := math.Inf(-1)
	var uneven *result.Span // of now
	for _, at := range h.times(Connections) {
		s := h.spread(at).Spread
		if h.out.Skew == nil {
			h.out.Skew = &result.Skew{}
		}
		h.out.Skew.Now = s
		switch {
		case !s.Uneven:
			uneven = nil
		case uneven == nil:
			uneven = &result.Span{From: s.Time, To: s.Time}
		default:
			uneven.To = s.Time
		}
		by := s.Excess()
		if s.Connections == 0 { // tells nothing, unless there never were any
			by = -math.MaxFloat64
		}
		if by > worst {
			worst, h.out.Skew.Worst, h.out.Skew.Uneven = by, s, uneven
		}
	}
}

// spread is how connections were spread over all pods at a moment, and over those of the
// istiod where they were least even: proxies choose one revision, and the others have none of
// them.
type spread struct {
	result.Spread
	pods, connections int
}

func (h *history) spread(at int64) spread {
	var out spread
	for _, list := range h.istiods {
		s := spreadOver(list, at)
		if s.Pods > 0 && (out.pods == 0 || s.Excess() > out.Excess()) {
			out.Spread = s
		}
		out.pods, out.connections = out.pods+s.Pods, out.connections+s.Connections
	}
	return out
}

func spreadOver(pods []*pod, at int64) result.Spread {
	out := result.Spread{Time: moment(at)}
	var list []float64
	for _, p := range pods {
		n, ok := p.tracks[Connections].at(at)
		if !ok || p.gone(at) {
			continue
		}
		if out.Fullest == "" || int(n) > out.Most {
			out.Fullest, out.Most = p.name, int(n)
		}
		list, out.Connections = append(list, n), out.Connections+int(n)
	}
	out.Pods, out.Evenness = len(list), result.EvennessOf(list)
	return out
}

// byIstiod groups pods by the Deployment that their names tell, of each cluster and namespace:
// proxies of one do not go to the others.
func byIstiod(pods []*pod) [][]*pod {
	var out [][]*pod
	at := map[string]int{}
	for _, p := range pods {
		_, name := owners(p.name)
		name += "\n" + p.group
		i, ok := at[name]
		if !ok {
			i = len(out)
			at[name], out = i, append(out, nil)
		}
		out[i] = append(out[i], p)
	}
	return out
}
