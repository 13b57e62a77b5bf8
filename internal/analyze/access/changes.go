package access

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// denials are the outcomes that security policies cause.
var denials = []dataplane.Reason{dataplane.DeniedByPolicy, dataplane.InvalidToken, dataplane.BlockedByNetworkPolicy}

// IsDenial reports whether a request that fails for a reason is reported as a change in access.
func IsDenial(reason dataplane.Reason) bool { return slices.Contains(denials, reason) }

// AddChanges describes the requests of a diff that policies start or stop denying as changes in access. It sets d.Access.
func AddChanges(ctx context.Context, d *result.Diff, compared *reach.Comparison) error {
	c := &changes{diff: d, byHost: map[string][]int{}, ports: map[int]bool{}, byKey: map[changeKey]*change{}, members: map[string]*members{}}
	groups := d.ClientsByGroup()
	for i := range d.Calls {
		call := &d.Calls[i]
		// Rows cannot name a client that only the traffic data knows.
		namesOutsider := call.From.Name != "" && call.From.Workload == "" &&
			slices.Contains(groups[call.ClientGroup].Patterns, result.PodsWithoutProxy)
		if (isDenied(call) || isOpened(call)) && !namesOutsider {
			c.byHost[call.Host], c.ports[call.Call.Port] = append(c.byHost[call.Host], i), true
		}
	}
	if len(c.byHost) == 0 {
		return nil
	}
	for _, group := range d.ClientGroups {
		c.members[group.ID] = &members{names: group.Clients}
	}
	c.Comparison = compared.Restart()
	wanted := func(d *reach.Destination) bool {
		return c.ports[d.Request.Port] && (d.Pattern != "" || c.byHost[d.Request.Host] != nil)
	}
	if err := c.Survey(ctx, reach.Survey{Destination: wanted, Client: isApplication, Visit: c.add}); err != nil {
		return err
	}
	c.finish()
	return nil
}

func isApplication(c *reach.Client) bool { return !c.IsSystemPod() }

// isDenied is false for a request that only goes to another Service, because the access to neither Service changes.
func isDenied(c *result.CallChange) bool {
	return (c.Fate == result.CallFails || c.Fate == result.CallUncalled) && IsDenial(c.After.Reason) && c.NewDestination == ""
}

func isOpened(c *result.CallChange) bool {
	return c.Fate == result.CallWorks && (slices.Contains(denials, c.Before.Reason) || c.LostProtection != "" && !c.Before.Works)
}

type changes struct {
	*reach.Comparison
	diff    *result.Diff
	byHost  map[string][]int // indexes of the requests that policies affect
	ports   map[int]bool     // of those requests
	members map[string]*members
	list    []*change
	byKey   map[changeKey]*change
}

type change struct {
	result.AccessChange
	destination *reach.Destination
	clients     reach.Set
}

type changeKey struct {
	destination *reach.Destination
	change      result.AccessChangeKind
	kind        result.ClientKind
	fate        result.CallFate
	permissions string
}

// members are the clients of a group in the diff.
type members struct {
	names   []string // sorted
	set     reach.Set
	checked int // clients
}

func (c *changes) membersOf(call *result.CallChange) reach.Set {
	m := c.members[call.ClientGroup]
	for ; m.checked < len(c.Clients); m.checked++ { // the search adds clients
		if _, found := slices.BinarySearch(m.names, c.NameOf(m.checked)); found {
			m.set.Add(m.checked)
		}
	}
	return m.set
}

// add records the change for the clients of a group that the diff reports. Other clients were filtered out or do not matter.
func (c *changes) add(g *reach.Group) {
	everywhere := func(*dataplane.Path) bool { return true }
	row := result.AccessChange{
		AccessTarget: targetOf(g.Destination), ClientKind: kindOf(g.Client), Calls: []int{},
		Before: permissionOf(g, reach.Base, everywhere), After: permissionOf(g, reach.Head, everywhere),
	}
	hosts, loses, gains := map[string]bool{g.Destination.Name(): true}, false, false
	for _, t := range g.Traces {
		before, after := reach.Summarize(t.Paths[reach.Base]), reach.Summarize(t.Paths[reach.Head])
		more := reach.CompareShares(after.Failed(), before.Failed())
		hosts[t.Request.Host], loses, gains = true, loses || more > 0, gains || more < 0
	}
	switch {
	case loses && row.After.Access == result.AccessNone:
		row.Change = result.AccessLost
	case loses:
		row.Change = result.AccessNarrowed
		row.LosesBackend = losesBackend(g)
	}
	if isAvoidedWithPort(g) {
		spelled := *g
		spelled.Traces = slices.Concat(g.Traces, g.WithPort)
		row.After = permissionOf(&spelled, reach.Head, everywhere)
	}
	if !loses && !gains {
		row.Change = result.AccessKept
		if row.After.Access != result.AccessNone && g.Client.Kind != reach.AnonymousPod && reachesAnotherPod(g) {
			c.merge(g, row, "", g.Clients)
		}
		return
	}
	for host := range hosts {
		for _, i := range c.byHost[host] {
			call, linked := &c.diff.Calls[i], row
			if linked.Calls = []int{i}; isOpened(call) {
				linked.Change = result.AccessGained
			}
			sameProtocol := dataplane.Scheme(call.Call.Protocol).IsHTTP() == g.Destination.Request.Scheme.IsHTTP()
			if call.Call.Port == g.Destination.Request.Port && sameProtocol && (isOpened(call) && gains || isDenied(call) && loses) {
				c.merge(g, linked, call.Fate, g.Clients.Intersect(c.membersOf(call)))
			}
		}
	}
}

// isAvoidedWithPort reports whether a request that the head denies gets through with the port in its Host header.
func isAvoidedWithPort(g *reach.Group) bool {
	if len(g.WithPort) == 0 {
		return false
	}
	keyOf := func(t *reach.Trace) string {
		return fmt.Sprintln(t.Request.Host, t.Request.Method, t.Request.Path, detailsOf(&t.Request))
	}
	isDenied := map[string]bool{}
	for _, t := range g.Traces {
		isDenied[keyOf(t)] = dataplane.Worst(t.Paths[reach.Head]).IsDenied()
	}
	return slices.ContainsFunc(g.WithPort, func(t *reach.Trace) bool {
		return isDenied[keyOf(t)] && !dataplane.Worst(t.Paths[reach.Head]).Outcome.Failed()
	})
}

// reachesAnotherPod reports whether a request of a group can succeed outside the client's own pod, where policies apply.
func reachesAnotherPod(g *reach.Group) bool {
	leavesPod := func(p *dataplane.Path) bool { return !p.StaysInPod() }
	return permissionOf(g, reach.Head, leavesPod).Access != result.AccessNone
}

// losesBackend reports whether a service that answered some requests of a group now denies all of them itself.
func losesBackend(g *reach.Group) bool {
	denies, answers := map[string]bool{}, map[string]bool{}
	for _, t := range g.Traces {
		worked := !dataplane.Worst(t.Paths[reach.Base]).Outcome.Failed()
		for i := range t.Paths[reach.Head] {
			p := &t.Paths[reach.Head][i]
			if !p.Outcome.Failed() {
				answers[p.Backend().Host] = true
			} else if worked && p.IsDenied() {
				denies[p.Backend().Host] = true
			}
		}
	}
	for host := range denies {
		if host != "" && !answers[host] {
			return true
		}
	}
	return false
}

func (c *changes) merge(g *reach.Group, row result.AccessChange, fate result.CallFate, clients reach.Set) {
	if clients.Empty() {
		return
	}
	key := changeKey{g.Destination, row.Change, row.ClientKind, fate, fmt.Sprint(row.Before, row.After)}
	known := c.byKey[key]
	if known == nil {
		switch row.Change {
		case result.AccessNarrowed:
			if !isAvoidedWithPort(g) { // otherwise, only After is true for every Host header
				row.Affected = allowedOnlyIn(g, reach.Base, reach.Head)
			}
		case result.AccessGained:
			row.Affected = allowedOnlyIn(g, reach.Head, reach.Base)
		default: // all requests are affected, or none
		}
		known = &change{AccessChange: row, destination: g.Destination}
		c.byKey[key], c.list = known, append(c.list, known)
	} else {
		known.Calls = append(known.Calls, row.Calls...)
	}
	known.clients.AddAll(clients)
}

var changeOrder = []result.AccessChangeKind{result.AccessKept, result.AccessNarrowed, result.AccessLost, result.AccessGained}

func (c *changes) finish() {
	restricted := map[*reach.Destination]bool{}
	for _, row := range c.list {
		restricted[row.destination] = restricted[row.destination] || row.Change == result.AccessLost || row.Change == result.AccessNarrowed
	}
	c.list = slices.DeleteFunc(c.list, func(row *change) bool { return row.Change == result.AccessKept && !restricted[row.destination] })
	slices.SortStableFunc(c.list, func(a, b *change) int {
		return cmp.Or(compareTargets(a.AccessTarget, b.AccessTarget), slices.Index(changeOrder, a.Change)-slices.Index(changeOrder, b.Change),
			slices.Index(kindOrder, a.ClientKind)-slices.Index(kindOrder, b.ClientKind), a.clients.First()-b.clients.First(),
			slices.Min(append(a.Calls, len(c.diff.Calls)))-slices.Min(append(b.Calls, len(c.diff.Calls))))
	})
	groups := reach.NewClientGroups(c.diff)
	for _, row := range c.list {
		slices.Sort(row.Calls)
		row.Calls, row.ClientGroup = slices.Compact(row.Calls), groups.ID(c.Names(row.clients))
		c.diff.Access = append(c.diff.Access, row.AccessChange)
	}
}
