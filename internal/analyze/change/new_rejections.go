package change

import (
	"cmp"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/rejected"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// addRejections adds a finding for each setting that the selected proxies start to reject, unless it causes a reported failure.
// Even an unused listener or cluster matters: a proxy becomes ready only after it accepts a whole update
// (Istio pilot/cmd/pilot-agent/status/ready/probe.go).
func (a *Analysis) addRejections(d *result.Diff, base, head Side) {
	if len(d.Inputs)+len(d.Changes) == 0 {
		return
	}
	before, after := a.searchRejections(base, reach.Base), a.searchRejections(head, reach.Head)
	edited := map[string]int{} // the search has a limit, so it starts with the edited namespaces
	for i := range d.Inputs {
		edited[d.Inputs[i].Ref().Namespace] = 1
	}
	slices.SortStableFunc(after.Proxies, func(a, b rejected.Proxy) int { return edited[b.Namespace] - edited[a.Namespace] })
	var unproven []result.Finding
	for _, proxy := range after.Proxies {
		found, _ := after.Check(proxy)
		for _, f := range rejected.Add(nil, found...) {
			old, skipped := before.Check(predecessor(before.Proxies, proxy))
			if skipped || rejected.Index(old, f) >= 0 || wasRenamed(d, old, f) || causesFailure(d, f) {
				continue
			}
			if unseen.IsSidecar(proxy.Pod) {
				unproven = rejected.Add(unproven, f)
				continue
			}
			d.Findings.New = rejected.Add(d.Findings.New, f)
			d.Findings.New[rejected.Index(d.Findings.New, f)].Proxies += proxy.Group.Proxies
		}
	}
	for _, f := range unproven {
		if rejected.Index(d.Findings.New, f) < 0 {
			d.Gaps = append(d.Gaps, effect.Unknown("assumed-rejection", f.Object,
				effect.Problem("an assumed sidecar would reject its configuration because of %s.", cmp.Or(f.Field, "this resource")).
					Explain("%s", effect.Wording(f.Cause)).
					Next(unseen.SupplyWorkloads)))
		}
	}
	if d.Summary.Rejected = len(d.Findings.New); before.Limited || after.Limited {
		d.Gaps = append(d.Gaps, result.Gap{Kind: result.Assumed, Text: rejected.LimitReached})
	}
}

// causesFailure reports whether a failing request stands for a rejection. It stands for one resource only, because accepting
// the request must not accept a second one.
func causesFailure(d *result.Diff, f result.Finding) bool {
	return slices.ContainsFunc(d.Calls, func(call result.CallChange) bool {
		return slices.ContainsFunc(call.Why, func(c result.Cause) bool { return c.Object == f.Object && c.Field == f.Field }) &&
			call.Why[0].Object == f.Object
	})
}

// wasRenamed reports whether the proxy already rejected the same setting in a resource that the change removes.
func wasRenamed(d *result.Diff, old []result.Finding, f result.Finding) bool {
	return slices.ContainsFunc(old, func(known result.Finding) bool {
		return known.Cause == f.Cause && known.Field == f.Field && slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
			return in.Base == known.Object && in.Head.IsZero()
		})
	})
}

func (a *Analysis) searchRejections(side Side, index int) *rejected.Search {
	return rejected.NewSearch(a.networks[index], side.Audit, sync.OnceValue(func() *cause.Finder {
		ways := follow.FromAudit(side.Mesh, side.Audit)
		ways.Network().UseValidator(a.options.Validator)
		return cause.New(side.Mesh, ways)
	}))
}

// predecessor returns a proxy of the same workload. For a new workload, it returns a neighbor, whose faults are not new.
func predecessor(proxies []rejected.Proxy, of rejected.Proxy) (nearest rejected.Proxy) {
	for _, p := range proxies {
		switch {
		case p.Kind != of.Kind || p.Home.Name != of.Home.Name:
		case p.Namespace == of.Namespace && cmp.Or(p.Workload, p.Name) == cmp.Or(of.Workload, of.Name):
			return p
		case p.Namespace == of.Namespace || nearest.Proxy == nil:
			nearest = p
		}
	}
	return nearest
}
