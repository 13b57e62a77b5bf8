package suggest

import (
	"slices"
	"strings"
)

// A new workload Sidecar starts from its namespace's Sidecar. It does not inherit an entry that a fresh Sidecar for that namespace
// would contain, because the evidence shows who needs it. Any other entry was added by hand or is no longer observed, and stays.

// listenerOf identifies an egress listener of a target's Sidecar.
type listenerOf struct {
	target *target
	index  int
}

// replacesNamespaceList reports a new workload Sidecar that lists the hosts of clients which use their namespace's Sidecar now.
func (d *draft) replacesNamespaceList() bool {
	return d.listsOwn && d.isSplit() && d.target.ownsSidecar()
}

// servesNeighbors reports an entry of the namespace's Sidecar that a draft needs only as far as its own clients use it.
func (dr *drafter) servesNeighbors(d *draft, index int, e entry) bool {
	if !d.replacesNamespaceList() || d.needs.has(e.host) || e.host == "*" && !d.replaceable(e) {
		return false
	}
	return dr.freshEntries(listenerOf{d.target, index})[e]
}

// freshEntries returns the entries of a fresh namespace Sidecar. They include the needed hosts that it would shorten to
// "namespace/*", because the existing Sidecar can list those by name.
func (dr *drafter) freshEntries(listener listenerOf) map[entry]bool {
	if known, isCached := dr.fresh[listener]; isCached {
		return known
	}
	t := listener.target
	whole := &draft{target: t, clients: t.clients, needs: dr.needsOfTarget(t)}
	entries := map[entry]bool{}
	var added []entry
	for _, exact := range []bool{false, true} {
		l := dr.newHostList(t)
		l.limits = []entry{{"*", "*"}}
		dr.addNeeded(l, whole, listener.index, exact)
		for text := range l.lines {
			entries[l.parse(text)] = true
		}
		if !exact {
			added = addedWildcards(t.applied, listener.index, l)
		}
	}
	for _, e := range added {
		delete(entries, e)
	}
	dr.fresh[listener] = entries
	return entries
}

// addedWildcards returns "namespace/*" for each namespace of which a listener names a host that a fresh list does not.
// A generated wildcard replaces such hosts, so one that is listed beside them was added by hand.
func addedWildcards(s *sidecar, index int, fresh *hostList) (added []entry) {
	listeners := s.Spec.GetEgress()
	if index >= len(listeners) {
		return nil
	}
	for _, text := range listeners[index].GetHosts() {
		_, isFresh := fresh.lines[text]
		if e := fresh.parse(text); e.host != "*" && !isFresh {
			added = append(added, entry{e.namespace, "*"})
		}
	}
	return added
}

// endedNeeds returns the hosts that a draft's clients used so long ago that no other evidence has them.
func (dr *drafter) endedNeeds(d *draft) needs {
	if dr.traffic == nil || !d.replacesNamespaceList() {
		return nil
	}
	t, ended := d.target, newHostEvidence()
	for _, call := range dr.traffic.EndedCalls() {
		mightBeCaller := func(c *client) bool {
			return slices.Contains(c.names(), call.Client) || strings.HasPrefix(call.Client, c.id()+"-")
		}
		if !slices.ContainsFunc(d.clients, mightBeCaller) {
			continue
		}
		for _, host := range dr.index(t.scopes[0].View).LookUp(call.Host, t.namespace) {
			ended.related.add(host, "observed more than 400 days ago")
		}
	}
	return dr.needsFrom(t, []*hostEvidence{&ended}, nil)
}
