package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// oneSided tells of proxies that only one side has: by workload, those that are
// alike together.
func (c *comparer) oneSided(list []*result.Proxy, has, lacks *side) []result.OneSided {
	left := map[workloadKey]int{}
	for i := range lacks.Proxies {
		left[workloadOf(lacks.Audit, &lacks.Proxies[i])]++
	}
	smallest := smallestProxies(lacks)
	index := map[string]int{}
	var out []result.OneSided
	for _, p := range list {
		if kind, _, _ := strings.Cut(p.Workload, "/"); p.Idle && !naming.RunsOnDemand(kind) {
			continue // a workload at 0 replicas neither starts nor stops a proxy
		}
		i, known := index[p.Group]
		if !known {
			i = len(out)
			index[p.Group] = i
			one := result.OneSided{Kind: p.Kind, Namespace: p.Namespace, Workload: p.Workload, Bytes: has.groups[p.Group].Bytes, Cluster: p.Cluster}
			one.Idle = p.Idle
			one.SmallestPeer = smallest[peersOf(p)]
			one.AssumedGateway = p.AssumedGateway
			if p.Workload != "" {
				one.Left = left[workloadOf(has.Audit, p)]
			}
			out = append(out, one)
		}
		out[i].Proxies = append(out[i].Proxies, p.Name)
	}
	for i := range out {
		slices.Sort(out[i].Proxies)
		out[i].Inputs = c.causesOf(&out[i])
	}
	slices.SortFunc(out, func(x, y result.OneSided) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Workload, y.Workload), slices.Compare(x.Proxies, y.Proxies),
			cmp.Compare(x.Cluster, y.Cluster))
	})
	return out
}

// peers identifies the proxies of one kind in one namespace.
type peers struct{ cluster, namespace, kind string }

func peersOf(p *result.Proxy) peers { return peers{p.Cluster, p.Namespace, p.Kind} }

// smallestProxies returns the smallest configuration in each set of peers. It ignores assumed proxies.
func smallestProxies(s *side) map[peers]int64 {
	smallest := map[peers]int64{}
	for i := range s.Proxies {
		p := &s.Proxies[i]
		if g := s.groups[p.Group]; g != nil && p.AssumedFor == "" && !p.AssumedGateway {
			key := peersOf(p)
			smallest[key] = min(g.Bytes.Total, cmp.Or(smallest[key], g.Bytes.Total))
		}
	}
	return smallest
}

// causesOf are the inputs for which proxies come or go: their workload or Pods
// that come or go or, with others left, change; else what decides on injection,
// the workload among it, else settings; all inputs if it is none of these.
func (c *comparer) causesOf(one *result.OneSided) []string {
	kind, name, _ := strings.Cut(one.Workload, "/")
	injects := func(o object) bool {
		return o.kind == "Namespace" && o.name == one.Namespace || o.kind == "MutatingWebhookConfiguration"
	}
	generated := c.generatedWorkload(one.Namespace, kind, name)
	for _, is := range []func(*result.Input, object) bool{
		func(in *result.Input, o object) bool {
			own := o.namespace == one.Namespace && (strings.EqualFold(o.kind, kind) && o.name == name || o.kind == "Pod" && slices.Contains(one.Proxies, o.name))
			own = own || one.Kind == result.Waypoint && o.kind == gatewayKind && o.namespace == one.Namespace && o.name == name
			return own && (one.Left > 0 || in.Change != "changed")
		},
		func(_ *result.Input, o object) bool {
			return o.namespace == one.Namespace && strings.EqualFold(o.kind, kind) && o.name == name || injects(o)
		},
		func(in *result.Input, _ object) bool {
			return generated != nil && (in.ID == generated.ID || in.Ref().Source == generated.Ref().Source)
		},
		func(in *result.Input, _ object) bool { return in.Kind != result.InputObject || in.Text != "" },
		func(*result.Input, object) bool { return true },
	} {
		var out []string
		for i := range c.out.Inputs {
			if in := &c.out.Inputs[i]; is(in, objectOf(in.Ref())) {
				out = append(out, in.ID)
			}
		}
		if len(out) > 0 {
			return out
		}
	}
	return nil
}

// generatedWorkload returns the edit to a workload that a Canary or Gateway generates, or nil.
func (c *comparer) generatedWorkload(namespace, kind, name string) *result.GeneratedEdit {
	for i := range c.out.Generated {
		if ref := c.out.Generated[i].Ref(); ref.Name == name && ref.Namespace == namespace && strings.EqualFold(ref.Kind, kind) {
			return &c.out.Generated[i]
		}
	}
	return nil
}

// countOneSided adds the proxies that only one side has to the summary.
func (c *comparer) countOneSided() {
	s := &c.out.Summary
	emptied := map[proxyName]bool{}
	for i := range c.out.Gone {
		one := &c.out.Gone[i]
		if one.Idle {
			s.IdleRemoved++
			continue
		}
		s.Removed += len(one.Proxies)
		switch {
		case one.Left > 0:
		case one.Workload == "":
			s.Emptied += len(one.Proxies) // bare Pods: each is a workload
		case !emptied[proxyName{one.Kind, one.Namespace, one.Workload, one.Cluster}]:
			emptied[proxyName{one.Kind, one.Namespace, one.Workload, one.Cluster}] = true
			s.Emptied++
		}
	}
	for i := range c.out.New {
		if one := &c.out.New[i]; one.Idle {
			s.IdleAdded++
		} else {
			s.Added += len(one.Proxies)
		}
	}
}
