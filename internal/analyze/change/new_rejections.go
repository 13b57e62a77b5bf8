package change

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
)

// addRejections lists the settings that the selected proxies start to reject, except those that cause a reported failure.
// Even an unused listener or cluster matters: a proxy becomes ready only after it accepts a whole update
// (Istio pilot/cmd/pilot-agent/status/ready/probe.go).
func (a *Analysis) addRejections(d *result.Diff, base, head Side) {
	if len(d.Inputs)+len(d.Changes) == 0 {
		return
	}
	before, after := a.newRejectionSide(base, reach.Base), a.newRejectionSide(head, reach.Head)
	compared, complete := map[[2]*dataplane.CheckedConfig]bool{}, true
	for _, proxy := range editedNamespacesFirst(after.proxies, d.Inputs) {
		for _, via := range []calls.Via{calls.Outbound, calls.Inbound} {
			now := after.Check(proxy.Proxy, proxy.scope, via)
			if complete = complete && now != nil; now == nil || len(now.Rejections) == 0 {
				continue
			}
			old, was := before.predecessor(proxy), &dataplane.CheckedConfig{}
			if old.Proxy != nil {
				was = before.Check(old.Proxy, old.scope, via)
			}
			if complete = complete && was != nil; was == nil || compared[[2]*dataplane.CheckedConfig{was, now}] {
				continue
			}
			compared[[2]*dataplane.CheckedConfig{was, now}] = true
			for _, c := range after.causes(proxy, now.Rejections, was.Rejections) {
				if !hasSetting(before.causes(old, was.Rejections, nil), c) && !isReported(d, c) {
					d.Rejections = append(d.Rejections, result.Rejection{Cause: c})
				}
			}
		}
	}
	if d.Summary.Rejected = len(d.Rejections); !complete {
		d.Gaps = append(d.Gaps, result.Gap{Kind: result.Assumed, Text: dataplane.RejectionSearchLimit})
	}
}

// hasSetting also recognizes a setting that moved within its resource.
func hasSetting(known []result.Cause, c result.Cause) bool {
	return slices.ContainsFunc(known, func(k result.Cause) bool {
		k.Object.Source = c.Object.Source
		return k.Object == c.Object && (k.Field == c.Field || k.Text == c.Text)
	})
}

func isReported(d *result.Diff, c result.Cause) bool {
	return slices.Contains(d.Rejections, result.Rejection{Cause: c}) ||
		slices.ContainsFunc(d.Calls, func(call result.CallChange) bool { return slices.Contains(call.Why, c) })
}

// editedNamespacesFirst orders the proxies so that a limited search covers those that a change is most likely to affect.
func editedNamespacesFirst(proxies []scopedProxy, inputs []result.Input) []scopedProxy {
	edited := map[string]int{}
	for i := range inputs {
		edited[inputs[i].Ref().Namespace] = 1
	}
	return slices.SortedStableFunc(slices.Values(proxies), func(a, b scopedProxy) int { return edited[b.Namespace] - edited[a.Namespace] })
}

type scopedProxy struct {
	*mesh.Proxy
	scope *result.Scope
}

// rejectionSide searches one revision.
type rejectionSide struct {
	*dataplane.RejectionSearch
	proxies []scopedProxy // one of each selected group
	finder  func() *cause.Finder
	found   map[string][]result.Cause // each requires a bisection
}

func (a *Analysis) newRejectionSide(side Side, index int) *rejectionSide {
	s := &rejectionSide{RejectionSearch: a.networks[index].SearchRejections(), found: map[string][]result.Cause{}}
	s.finder = sync.OnceValue(func() *cause.Finder {
		ways := follow.FromAudit(side.Mesh, side.Audit)
		ways.Network().UseValidator(a.options.Validator)
		return cause.New(side.Mesh, ways)
	})
	scopes, ofGroup, ofProxy := map[string]*result.Scope{}, map[string]*result.Scope{}, map[[2]string]*result.Scope{}
	for i := range side.Audit.Scopes {
		scopes[side.Audit.Scopes[i].ID] = &side.Audit.Scopes[i]
	}
	for i := range side.Audit.Groups {
		ofGroup[side.Audit.Groups[i].ID] = scopes[side.Audit.Groups[i].Scope]
	}
	for i := range side.Audit.Proxies {
		if p := &side.Audit.Proxies[i]; ofGroup[p.Group] != nil {
			ofProxy[[2]string{p.Namespace, p.QualifiedName()}], ofGroup[p.Group] = ofGroup[p.Group], nil
		}
	}
	for _, view := range side.Mesh.Views {
		for _, p := range view.Proxies {
			if scope := ofProxy[[2]string{p.Namespace, p.QualifiedName()}]; scope != nil {
				s.proxies = append(s.proxies, scopedProxy{p, scope})
			}
		}
	}
	return s
}

// predecessor returns a proxy of the same workload. For a new workload, it returns a neighbor, whose faults are not new.
func (s *rejectionSide) predecessor(of scopedProxy) (nearest scopedProxy) {
	for _, p := range s.proxies {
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

// causes returns the settings behind the rejections that are not known. A missing cluster might only be missing from the input.
func (s *rejectionSide) causes(proxy scopedProxy, rejections, known []*dataplane.Rejection) (causes []result.Cause) {
	seen := map[string]bool{}
	for _, r := range rejections {
		same := func(k *dataplane.Rejection) bool { return k.Name == r.Name && k.Text == r.Text }
		if r.MissingCluster != "" || seen[r.Text] || slices.ContainsFunc(known, same) {
			continue
		}
		key := fmt.Sprint(r.Resource(), r.Text, dataplane.EnvoyFiltersOf(proxy.Proxy))
		if s.found[key] == nil {
			s.found[key] = s.finder().Rejected(proxy.Proxy, r)
		}
		seen[r.Text], causes = true, append(causes, s.found[key]...)
	}
	return causes
}
