package suggest

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// A new workload Sidecar starts from its namespace's Sidecar. It omits an entry only if the origins of that Sidecar show
// that suggest generated it, and that the workload never used it.

// inheritance is what the origins of a namespace's Sidecar mean for its workloads.
type inheritance struct {
	origins
	// unclaimed are the hosts of anyWorkload, and of workloads that no longer exist, but might have been renamed.
	unclaimed sets.Set[string]
}

func (dr *drafter) inheritanceOf(t *target) *inheritance {
	if known := dr.inherited[t]; known != nil {
		return known
	}
	in := &inheritance{origins: parseOrigins(dr.originsText(t)), unclaimed: sets.New[string]()}
	dr.inherited[t] = in
	if dr.ignoresUses {
		clear(in.used)
	}
	if len(in.used) == 0 {
		return in
	}
	retired := sets.KeySet(in.used).Delete(absentWorkload)
	for _, other := range dr.targets {
		if other.namespace != t.namespace {
			continue
		}
		for _, c := range other.clients {
			retired.Delete(c.originName())
		}
	}
	for name := range retired {
		in.unclaimed.Insert(in.used[name].UnsortedList()...)
	}
	return in
}

// replacesNamespaceList reports a new workload Sidecar that lists the hosts of clients which use their namespace's Sidecar now.
func (d *draft) replacesNamespaceList() bool {
	return d.listsOwn && d.isSplit() && d.target.ownsSidecar()
}

// servesNeighbors reports an entry of the namespace's Sidecar that a draft needs only as far as its own clients use it.
func (dr *drafter) servesNeighbors(d *draft, text string, e entry) bool {
	if !d.replacesNamespaceList() || !dr.inheritanceOf(d.target).generated.Has(d.target.withoutDomain(text)) {
		return false
	}
	if e.host == "*" {
		return d.replaceable(e)
	}
	return !d.needs.has(e.host) && !d.earlier.has(e.host)
}

// earlierNeeds returns the hosts that a draft's clients once used, and that the current evidence might lack.
func (dr *drafter) earlierNeeds(d *draft) needs {
	if !d.replacesNamespaceList() {
		return nil
	}
	t, earlier := d.target, newHostEvidence()
	in := dr.inheritanceOf(t)
	for _, c := range d.clients {
		used, isKnown := in.used[c.originName()]
		if !isKnown {
			used = in.used[absentWorkload]
		}
		for host := range used {
			earlier.related.add(t.withDomain(host), "observed earlier")
		}
	}
	for host := range in.unclaimed {
		earlier.related.add(t.withDomain(host), "observed earlier in this namespace")
	}
	dr.addEndedCalls(earlier.related, d)
	return dr.needsFrom(t, []*hostEvidence{&earlier}, nil)
}

func (dr *drafter) addEndedCalls(hosts needs, d *draft) {
	if dr.traffic == nil {
		return
	}
	t := d.target
	for _, call := range dr.traffic.EndedCalls() {
		mightBeCaller := func(c *client) bool {
			return slices.Contains(c.names(), call.Client) || strings.HasPrefix(call.Client, c.id()+"-")
		}
		if !slices.ContainsFunc(d.clients, mightBeCaller) {
			continue
		}
		for _, host := range dr.index(t.scopes[0].View).LookUp(call.Host, t.namespace) {
			hosts.add(host, "observed more than 400 days ago")
		}
	}
}
