package diff

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// events returns the event of each input that istiod watches, and the ambient update of all inputs together. Call it once.
func (c *comparer) events() (events []*event, allUpdates ambientUpdate) {
	updates, allUpdates := c.ambientUpdates()
	hasZtunnel := slices.ContainsFunc(c.pairs, func(p pair) bool { return p.head.Kind == result.Ztunnel })
	lacksZtunnel := !hasZtunnel && !c.everyIstiod(func(rules pushRules) bool { return !rules.hasAmbientIndex })
	edits := effect.Edits(c.out)
	for i := range edits {
		e := c.eventOf(&edits[i])
		if e == nil {
			continue
		}
		if lacksZtunnel && (e.forced || slices.Contains(ambientKinds, e.kind)) {
			c.infersFromProxies(edits[i].ID)
		}
		e.out.Input = edits[i].ID
		e.ambient = updates[edits[i].ID]
		e.derived = slices.Concat(e.derived, e.ambient.policies, e.ambient.endpoints)
		events = append(events, e)
	}
	c.setInterest(events)
	return events, allUpdates
}

// push tells what istiod sends because of the change: whom each input alone,
// and whom all together, by the rules of istiod's version.
func (c *comparer) push(events []*event, allUpdates ambientUpdate) {
	p := &c.out.Push
	var general []*event
	sidecars := map[object][]*event{} // a Sidecar reaches only its own proxies, and waypoints
	for _, e := range events {
		p.Reconnect = cmp.Or(p.Reconnect, e.reconnect)
		if e.kind == "Sidecar" {
			sidecars[e.object] = []*event{e}
		} else {
			general = append(general, e)
		}
	}
	for i := range c.pairs {
		pair := &c.pairs[i]
		if pair.head.Kind == result.Waypoint {
			c.pushPair(pair, events, allUpdates)
			continue
		}
		own := slices.Concat(sidecars[objectOf(c.baseScope(pair).By)], sidecars[objectOf(c.headScope(pair).By)])
		c.pushPair(pair, append(slices.Clip(general), slices.Compact(own)...), allUpdates)
	}
	for _, e := range events {
		if e.reachesWaypoints && (e.kind == "ServiceEntry" || e.kind == "Sidecar") {
			e.out.Text += "; istiod also pushes to every waypoint"
		}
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
}

// pushPair counts what the proxies of a pair are sent. A proxy whose own pod
// changed can be sent everything, and then what the others are sent.
func (c *comparer) pushPair(p *pair, events []*event, allUpdates ambientUpdate) {
	if p.running() == 0 {
		return
	}
	ambient := c.ambientChangesOf(p)
	all := ambientPush{update: allUpdates, changed: ambient.all}
	own := 0
	var routes deliveries // of any VirtualService: all make istiod generate the same
	for _, e := range events {
		s, n := c.sentTo(p, e), len(p.names)
		if e.kind == "VirtualService" && s.lds {
			if routes == nil {
				routes = c.deliver(p, s)
				all.sent = all.union(s)
			}
			routes.add(&e.out, n)
			continue
		}
		push := ambientPush{sent: s, update: e.ambient, changed: ambient.byInput[e.out.Input], forced: e.forced}
		push.resentPolicies = c.resentPolicies(p, e, push.changed)
		d := c.deliverWithAmbient(p, push)
		e.reachesWaypoints = e.reachesWaypoints || p.head.Kind == result.Waypoint && s.lds
		if c.isOwnPush(p, e) {
			c.fullPush(p).with(d).add(&e.out, 1)
			own++
			n--
		}
		d.add(&e.out, n)
		all.sent = all.union(s)
		all.forced = all.forced || e.forced
		all.resentPolicies = append(all.resentPolicies, push.resentPolicies...)
	}
	count := func(d deliveries, n int) {
		if n > 0 && d.any() {
			c.out.Push.Proxies += n
			c.out.Push.Bytes += d.bytes() * int64(n)
		}
	}
	d := c.deliverWithAmbient(p, all)
	count(c.fullPush(p).with(d), own)
	count(d, len(p.names)-own)
}

// isOwnPush reports whether an event is about a pod of the pair, and makes istiod send its proxy a full push.
func (c *comparer) isOwnPush(p *pair, e *event) bool {
	isOwnPod := e.pod != nil && e.object.namespace == p.head.Namespace && slices.Contains(p.names, e.object.name)
	return isOwnPod && c.rulesOf(p).reads(e) && e.pod.pushesOwnProxy(c.rulesOf(p))
}

func (c *comparer) fullPush(p *pair) deliveries {
	return c.deliverWithAmbient(p, ambientPush{sent: everything, forced: true})
}
