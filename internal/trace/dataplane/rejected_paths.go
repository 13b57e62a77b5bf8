package dataplane

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// followAccepted sends a request through a proxy. A captured connection whose listener is rejected goes to the next best listener,
// usually as passthrough traffic. It also returns the first such rejection, or nil.
func (n *Network) followAccepted(config *calls.Proxy, call *calls.Call) (walk calls.Walk, lacking *Rejection) {
	rejections := n.Rejections(config)
	for {
		walk = config.Follow(*call)
		i := slices.IndexFunc(rejections, func(r *Rejection) bool {
			used := walk[0].At(calls.Listener)
			return call.Via == calls.Outbound && r.Stage == calls.Listener && !r.AffectsAll() && used != nil && used.Name == r.Name
		})
		if i < 0 {
			return walk, lacking
		}
		if config = config.WithoutListener(rejections[i].Name); config == nil {
			return walk, lacking
		}
		lacking = cmp.Or(lacking, rejections[i])
	}
}

// LackingListener returns the first step in which a request misses a rejected listener and continues without it, or nil.
func (p *Path) LackingListener() *Step {
	if i := slices.IndexFunc(p.Steps, func(s *Step) bool { return s.Lacking != nil }); i >= 0 {
		return p.Steps[i]
	}
	return nil
}

// applyRejections ends a step at the first rejected resource that it uses.
func (s *Step) applyRejections(rejections []*Rejection) {
	for i, used := range s.Envoy.Steps {
		for _, r := range rejections {
			if r.Stage != used.Stage || r.Name != used.Name && !r.AffectsAll() || r.hasDefault {
				continue
			}
			if r.Stage == calls.Routes && (s.Outcome.Reason == InvalidToken || s.Outcome.Reason == DeniedByPolicy) {
				return // these filters also run for a request without a route
			}
			o := calls.Outcome{Fate: Rejected, Details: "Envoy rejects " + r.Resource()}
			switch {
			case r.Stage == calls.Listener:
				o.Fate = Unreachable
			case r.Stage == calls.Routes:
				o.Status, o.Flag = http.StatusNotFound, "NR"
			case r.Stage == calls.HTTPFilter:
				o.Status, o.Flag = http.StatusInternalServerError, "NFCF"
			case r.Stage == calls.Cluster && s.Envoy.At(calls.Routes) != nil:
				o.Status, o.Flag, o.Cluster = http.StatusServiceUnavailable, "NC", used.Name
			}
			s.Rejection = r
			s.endAt(i, "(rejected)", Outcome{Outcome: o, Reason: ConfigRejected})
			return
		}
	}
}

// endAt cuts Envoy's decisions after the given one, and replaces the outcome.
func (s *Step) endAt(index int, note string, o Outcome) {
	steps := slices.Clone(s.Envoy.Steps[:index+1])
	steps[index].Note = note
	s.Envoy, s.Outcome = &calls.Branch{Share: s.Envoy.Share, Steps: steps, Outcome: o.Outcome}, o
}
