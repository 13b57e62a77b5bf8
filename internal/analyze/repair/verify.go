package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// ErrStillFails reports edits with which their own requests, or others that worked, fail the check.
var ErrStillFails = errors.New("the edit that fixes these requests is not enough to pass the check")

// access is a client's way to one port of a host.
type access struct {
	client, host string
	port         int
}

func (a access) compare(other access) int {
	return cmp.Or(cmp.Compare(a.host, other.host), a.port-other.port, cmp.Compare(a.client, other.client))
}

// failure identifies a need in any report. Example clients can differ between reports, so it omits them.
func (n *Need) failure() access {
	if n.isToUnlistedHosts() { // its port is only an example
		return access{host: "*"}
	}
	if !n.isKnown || n.From.Kind == result.Router {
		return access{host: n.Host, port: n.Call.Port}
	}
	return access{n.Client, n.Host, n.Call.Port}
}

func failuresOf(needs []Need) sets.Set[access] {
	failures := sets.New[access]()
	for i := range needs {
		failures.Insert(needs[i].failure())
	}
	return failures
}

// openedIn returns the access that an AuthorizationPolicy or NetworkPolicy denies in the base, but not in the head.
func openedIn(d *result.Diff) sets.Set[access] {
	opened, groups := sets.New[access](), d.ClientsByGroup()
	for i := range d.Calls {
		c := &d.Calls[i]
		if !c.Admitted() && (c.Fate != result.CallWorks || c.Before.Reason != dataplane.BlockedByNetworkPolicy) {
			continue
		}
		clients := groups[c.ClientGroup].Clients
		if c.From.Kind == result.Router {
			clients = []string{exampleClient(c)}
		}
		for _, client := range clients {
			opened.Insert(access{client, c.Host, c.Call.Port})
		}
	}
	return opened
}

// A Trial is a mesh with the edits of a proposal.
type Trial struct {
	Mesh *snapshot.Snapshot
	// Before compares the base with the head, and After compares it with Mesh.
	Before, After *result.Diff
	// Blocks selects the requests that fail the check.
	Blocks func(*result.CallChange) bool
}

// An Effect is what a verified repair does.
type Effect struct {
	Repaired []*result.CallChange // of Trial.Before
	Failing  []string             // the hosts to which requests still fail
	Notes    []string             // in addition to those of the proposal
	// BlocksUnlisted is true if REGISTRY_ONLY still blocks the hosts that nothing names. Failing omits them.
	BlocksUnlisted bool
}

// Verify returns an error, whose text is a clause, unless the proposal's own requests work, and nothing else opens or breaks.
func (p *Proposal) Verify(ctx context.Context, trial Trial) (effect Effect, err error) {
	before, after := allNeeds(trial.Before, trial.Blocks), allNeeds(trial.After, trial.Blocks)
	failing := failuresOf(after)
	if !failuresOf(before).Difference(failuresOf(p.needs)).IsSuperset(failing) {
		return effect, ErrStillFails
	}
	repaired := mesh.New(trial.Mesh)
	effect.Notes, err = p.checkOpened(ctx, repaired, openedIn(trial.After).Difference(p.opens))
	if err != nil {
		return effect, err
	}
	ways := follow.New(repaired)
	for i := range p.needs {
		if at := new(search).trace(ways, &p.needs[i]); at == nil || !at.isAnswered() && !at.mayStop() {
			return effect, fmt.Errorf("the requests of %s would still fail", p.needs[i].Client)
		}
	}
	for _, need := range before {
		stillFails := func(other Need) bool { return other.CallChange == need.CallChange && failing.Has(other.failure()) }
		switch {
		case slices.ContainsFunc(before, stillFails) && need.isToUnlistedHosts():
			effect.BlocksUnlisted = true
		case slices.ContainsFunc(before, stillFails):
			effect.Failing = lists.AppendNew(effect.Failing, naming.ShortName(need.Host))
		default:
			effect.Repaired = lists.AppendNew(effect.Repaired, need.CallChange)
		}
	}
	if len(effect.Repaired) == 0 {
		return effect, ErrStillFails
	}
	return effect, nil
}

// checkOpened takes the access that the edits were not meant to open. It returns a note for each metrics port that they may open.
func (p *Proposal) checkOpened(ctx context.Context, repaired *mesh.Mesh, opened sets.Set[access]) (notes []string, err error) {
	isNew := func(client string) bool {
		return slices.ContainsFunc(opened.UnsortedList(), func(a access) bool { return a.client == client })
	}
	for _, a := range slices.SortedFunc(maps.Keys(opened), access.compare) {
		port, isMetrics := p.metrics[a]
		if !isMetrics || !slices.Contains(notes, port.note) && !port.isSharedIn(ctx, repaired, isNew) {
			const format = "the edit that fixes these requests would also open other access, such as %s:%d to %s"
			return nil, fmt.Errorf(format, naming.ShortName(a.host), a.port, a.client)
		}
		notes = lists.AppendNew(notes, port.note)
	}
	return notes, nil
}
