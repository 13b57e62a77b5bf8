package audit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/cost"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// assembly joins the revisions' projections to one audit.
type assembly struct {
	out     *result.Audit
	ledger  *ledger
	costs   *cost.Ledger // nil without Options.Costs
	memory  memoryLedger
	members [][]*mesh.Proxy      // of out.Groups
	objects map[objectKey]uint32 // indexes in out.Objects; nil: without details
	sizes   bool                 // Options.Sizes

	excluded   map[string][]scope.Exclusion         // by scope ID
	commonUses map[xdslist.Key[result.Ref]][]uint32 // see uses
}

// add takes a projection in; number tells the audit's number of a reason of it;
// nil: its resources have those already.
func (a *assembly) add(view *mesh.View, p *xds.Projection, number func(result.ReasonID) result.ReasonID) {
	a.out.Gaps = append(a.out.Gaps, p.Gaps...)
	moved := map[*result.Resource]bool{}
	movedLists := map[xdslist.Key[*result.Resource]]bool{}
	var seen xdslist.Seen[*result.Resource]
	renumber := func(r *result.Resources) {
		if number == nil {
			return
		}
		for _, t := range result.Types {
			list := *r.Of(t)
			if len(list) == 0 || movedLists[xdslist.KeyOf(list)] {
				continue
			}
			movedLists[xdslist.KeyOf(list)] = true
			for _, res := range seen.Add(list) {
				if moved[res] {
					continue
				}
				moved[res] = true
				for i := range res.Because {
					res.Because[i] = number(res.Because[i])
				}
			}
		}
	}
	groups := 0
	for _, s := range p.Scopes {
		groups += len(s.Groups)
	}
	a.out.Groups, a.members = slices.Grow(a.out.Groups, groups), slices.Grow(a.members, groups)
	rates := make([]memoryRates, len(p.Scopes))
	for i, s := range p.Scopes {
		rates[i] = a.memory.add(s, len(a.out.Groups))
		s.ID = fmt.Sprintf("s%d", len(a.out.Scopes)+1)
		renumber(new(s.NewResources()))
		for _, g := range s.Groups {
			g.ID = fmt.Sprintf("g%d", len(a.out.Groups)+1)
			g.Scope, g.Cluster = s.ID, g.Members[0].ClusterName()
			renumber(&g.Resources)
			a.out.Groups = append(a.out.Groups, g.Group)
			a.members = append(a.members, g.Members)
		}
		if a.objects != nil {
			s.Scope.Uses = a.uses(s)
		}
		a.out.Scopes, a.excluded[s.ID] = append(a.out.Scopes, s.Scope), s.ListenerExclusions()
		if a.costs != nil && slices.ContainsFunc(s.Groups, func(g *xds.GroupResult) bool { return g.Proxies > 0 }) {
			a.costs.AddScope(view, s)
		}
	}
	a.ledger.add(view, p, rates, a.out.Scopes[len(a.out.Scopes)-len(p.Scopes):])
}

// finish tells the proxies and the totals, and sorts all lists.
func (a *assembly) finish(m *mesh.Mesh) {
	out := a.out
	proxies := 0
	for _, members := range a.members {
		proxies += len(members)
	}
	out.Proxies = make([]result.Proxy, 0, proxies)
	for i := range out.Groups {
		g := &out.Groups[i]
		memory := a.memory.ofMembers[i]
		for j, p := range a.members[i] {
			proxy := proxyOf(p)
			if proxy.Group = g.ID; memory != nil {
				proxy.Memory = memory[j]
			}
			if !proxy.Idle {
				out.Mesh.Totals.MemoryBytes += proxy.Memory.StartBytes
			}
			out.Proxies = append(out.Proxies, proxy)
		}
		n := int64(g.Proxies)
		out.Mesh.Totals.Connections += g.Proxies
		out.Mesh.Totals.EndpointRows += n * int64(g.Counts.Endpoints)
		out.Mesh.Totals.Bytes += n * g.Bytes.Total
	}
	out.Mesh.ZtunnelOmitted = lacksZtunnel(m)
	sortProxies(out.Proxies)
	out.Services, out.Remainder = a.ledger.lists()
	for i := range out.Scopes {
		notNil(&out.Scopes[i].Resources)
	}
	for i := range out.Groups {
		notNil(&out.Groups[i].Resources)
	}
	out.Gaps = sortGaps(out.Gaps)
	markIdleProxies(out)
	describeMesh(&out.Mesh, m)
	if a.costs != nil {
		out.Costs = a.costs.Costs(unseen.WithoutSidecars(out), m)
	}
}

// notNil makes each list that every proxy has an empty one where it has none.
func notNil(r *result.Resources) {
	for _, t := range result.CommonTypes {
		if list := r.Of(t); *list == nil {
			*list = []*result.Resource{}
		}
	}
}

// weight orders gaps: what could not be read, then assumptions that are in the
// bytes, what is not modelled, and what completion assumed.
func weight(g result.Gap) int {
	switch {
	case g.Kind == result.Unread:
		return 0
	case g.Counted:
		return 1
	case g.Kind == result.Unmodelled:
		return 2
	}
	return 3
}

func markIdleProxies(a *result.Audit) {
	for i := range a.Gaps {
		gap := &a.Gaps[i]
		gap.IdleProxies = nil
		for _, id := range gap.Proxies {
			namespace, name, _ := strings.Cut(id, "/")
			if p := a.Find(namespace, name); p != nil && p.Idle {
				gap.IdleProxies = append(gap.IdleProxies, id)
			}
		}
	}
}

// sortGaps sorts by weight and object, and drops what is said twice.
func sortGaps(gaps []result.Gap) []result.Gap {
	compare := func(x, y result.Gap) int {
		return cmp.Or(cmp.Compare(weight(x), weight(y)), cmp.Compare(x.Object.Kind, y.Object.Kind),
			cmp.Compare(x.Object.Namespace, y.Object.Namespace), cmp.Compare(x.Object.Name, y.Object.Name),
			cmp.Compare(x.Object.Cluster, y.Object.Cluster), cmp.Compare(x.Text, y.Text), slices.Compare(x.Proxies, y.Proxies))
	}
	slices.SortFunc(gaps, compare)
	return slices.CompactFunc(gaps, func(x, y result.Gap) bool { return compare(x, y) == 0 })
}
