package calls

import "slices"

// walk is one call on its way.
type walk struct {
	proxy *Proxy
	call  Call // what is left of it: layers of TLS go, paths are normalised
	peer  *TLS // the last layer that the proxy ended; nil: none
	sni   string
	// proxied is the PROXY protocol header that a listener filter consumed. It can be nil.
	proxied *ProxyHeader
	replies *replies // nil: the proxy's own responses are not changed
	// istioALPN is whether Istio's filter names the protocol inside of TLS upstream.
	istioALPN bool
	// resolvesSNI is whether a network filter has looked up the server name for a dynamic forward proxy cluster.
	resolvesSNI bool
	manager     *manager // nil: of a connection
	branches    []Branch
}

// trail is a branch that has not ended.
type trail struct {
	share   float64
	steps   []Step
	used    *int // elements in use in the array of steps, which forked trails share
	perhaps []string
	effects Effects
}

func (t trail) step(s Step) trail {
	const typicalSteps = 7
	if len(t.steps) == cap(t.steps) || t.used == nil || *t.used != len(t.steps) {
		t.steps, t.used = slices.Grow(slices.Clip(t.steps), typicalSteps), new(int)
	}
	t.steps = append(t.steps, s)
	*t.used = len(t.steps)
	return t
}

func (t trail) may(filter string) trail {
	t.perhaps = append(slices.Clip(t.perhaps), filter)
	return t
}

// mayBe is like may, for several filters or fields.
func (t trail) mayBe(names []string) trail {
	if len(names) > 0 {
		t.perhaps = append(slices.Clip(t.perhaps), names...)
	}
	return t
}

// part is the trail of so much of its calls.
func (t trail) part(of float64) trail {
	t.share *= of
	return t
}

func (w *walk) end(t trail, o Outcome) { w.leave(t, w.replies.mapped(o), nil) }

func (w *walk) leave(t trail, o Outcome, up *Upstream) {
	w.branches = append(w.branches, Branch{
		Share: t.share, Steps: slices.Clip(t.steps), Outcome: o, Perhaps: t.perhaps, Upstream: up, Effects: t.effects,
	})
}

// unjudged ends a trail at what is not known.
func (w *walk) unjudged(t trail, what string) {
	w.end(t, Outcome{Fate: NotJudged, Details: what})
}
