package diff

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// push tells what istiod sends because of the change: whom each input alone,
// and whom all together, by the rules of istiod's version.
func (c *comparer) push() {
	p := &c.out.Push
	var events []*event
	edits := effect.Edits(c.out)
	for i := range edits {
		e := c.eventOf(&edits[i])
		if e == nil {
			continue
		}
		if e.reconnect != "" && p.Reconnect == "" {
			p.Reconnect = e.reconnect
		}
		e.out.Input = edits[i].ID
		events = append(events, e)
	}
	c.setInterest(events)
	var general []*event
	sidecars := map[object][]*event{} // a Sidecar reaches only its own proxies
	for _, e := range events {
		if e.kind == "Sidecar" {
			sidecars[e.object] = []*event{e}
		} else {
			general = append(general, e)
		}
	}
	for i := range c.pairs {
		pair := &c.pairs[i]
		own := slices.Concat(sidecars[objectOf(c.baseScope(pair).By)], sidecars[objectOf(c.headScope(pair).By)])
		c.pushPair(pair, append(slices.Clip(general), slices.Compact(own)...))
	}
	for _, e := range events {
		if e.out.Proxies.WDS+e.out.Proxies.WADS > 0 && !e.forced {
			if e.kind == "Gateway" {
				e.out.Text = "istiod pushes to gateways and waypoints"
			}
			e.out.Text += "; istiod also pushes the changed ambient mode workloads and policies (WDS, WADS) to every proxy that subscribes to them"
		}
		p.Inputs = append(p.Inputs, e.out)
	}
	slices.SortStableFunc(p.Inputs, func(x, y result.InputPush) int { return cmp.Compare(y.Bytes, x.Bytes) })
	isListed := map[string]bool{}
	p.Inputs = slices.DeleteFunc(p.Inputs, func(push result.InputPush) bool { // a Canary shows the largest push of its resources
		isRepeated := isListed[push.Input]
		isListed[push.Input] = true
		return isRepeated
	})
	c.later()
}

// pushPair counts what the proxies of a pair are sent. A proxy whose own pod
// changed is sent everything, and then what the others are sent.
func (c *comparer) pushPair(p *pair, events []*event) {
	if p.running() == 0 {
		return
	}
	own := map[string]bool{}
	for _, e := range events {
		if e.own && e.object.namespace == p.head.Namespace && slices.Contains(p.names, e.object.name) {
			own[e.object.name] = true
		}
	}
	ambient, forced := c.ambientChangesOf(p), false
	var all sent
	var routes deliveries // of any VirtualService: all make istiod generate the same
	for _, e := range events {
		s, n := c.sentTo(p, e), len(p.names)
		if e.own && own[e.object.name] {
			c.deliver(p, everything).with(c.deliver(p, s)).add(&e.out, 1)
			n--
		}
		if e.kind == "VirtualService" && s.lds {
			if routes == nil {
				routes = c.deliver(p, s)
				all = all.union(s)
			}
			routes.add(&e.out, n)
			continue
		}
		pushAmbient(p, c.deliver(p, s), ambient.byInput[e.out.Input], e.forced).add(&e.out, n)
		forced = forced || e.forced
		all = all.union(s)
	}
	count := func(d deliveries, n int) {
		if d = pushAmbient(p, d, ambient.all, forced); n > 0 && d.any() {
			c.out.Push.Proxies += n
			c.out.Push.Bytes += d.bytes() * int64(n)
		}
	}
	count(c.deliver(p, everything).with(c.deliver(p, all)), len(own))
	count(c.deliver(p, all), len(p.names)-len(own))
}
