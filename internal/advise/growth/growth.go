package growth

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Since compares the selected proxies of a mesh with those of its earlier state.
func Since(earlier, current *input.Mesh, selected audit.Selection) (*Report, error) {
	t := &tally{report: &Report{APIVersion: result.APIVersion, Kind: "GrowthReport", Gaps: []result.Gap{}}}
	if err := t.measure(after, current.Snapshot, selected); err != nil {
		return nil, err
	}
	restarted := withCurrentPods(earlier.Snapshot, current.Snapshot)
	if err := t.measure(before, restarted, selected); err != nil {
		return nil, fmt.Errorf("the earlier snapshot: %w", err)
	}
	r := t.finish()
	if err := t.measureCauses(restarted, current.Snapshot, selected); err != nil {
		return nil, err
	}
	r.Diagnostics = slices.Clone(current.Diagnostics)
	for _, d := range earlier.Diagnostics {
		d.Side = "base"
		r.Diagnostics = append(r.Diagnostics, d)
	}
	if earlier.Snapshot.Partial != current.Snapshot.Partial {
		r.Gaps = append(r.Gaps, result.Gap{Kind: result.Unread, All: true,
			Text: "the snapshot and the current mesh cover different namespaces. Use the same --only-namespace for both"})
	}
	return r, nil
}

type side int

const (
	before side = iota
	after
)

func (s side) add(c *Change, n int64) {
	if s == before {
		c.Before += n
	} else {
		c.After += n
	}
}

// rows keeps its entries in the order of their first use, which makes the report deterministic.
type rows[K comparable, V any] struct {
	index map[K]int
	list  []V
}

// at returns a pointer that is valid until the next call.
func (r *rows[K, V]) at(key K, initial V) *V {
	if r.index == nil {
		r.index = map[K]int{}
	}
	if _, found := r.index[key]; !found {
		r.index[key] = len(r.list)
		r.list = append(r.list, initial)
	}
	return &r.list[r.index[key]]
}

func (r *rows[K, V]) largestFirst(isUnchanged func(V) bool, magnitude func(V) int64) []V {
	list := slices.DeleteFunc(append([]V{}, r.list...), isUnchanged)
	slices.SortStableFunc(list, func(a, b V) int { return cmp.Compare(magnitude(b), magnitude(a)) })
	return list
}

// tally adds up one side at a time, so that only one prediction is in memory.
type tally struct {
	report     *Report
	planes     [2][]result.ControlPlane // by side
	workloads  rows[[2]string, Workload]
	namespaces rows[string, Namespace]
	resources  rows[result.Ref, Resource]
	istiods    rows[[2]string, Istiod]
}

func (t *tally) measure(s side, snap *snapshot.Snapshot, selected audit.Selection) error {
	computed, err := audit.Compute(snap, audit.Options{Select: selected, Costs: true, Brief: true, BriefReasons: true})
	if err != nil {
		return err
	}
	a, r := computed.Audit, t.report
	t.planes[s] = a.Mesh.ControlPlanes
	s.add(&r.ProxyMemory, a.Mesh.Totals.MemoryBytes)
	s.add(&r.Services, int64(a.Mesh.Services))
	t.addProxies(s, a)
	t.addCosts(s, a.Costs)
	if len(a.Proxies) >= a.Mesh.Proxies {
		t.addIstiods(s, snap, a)
	}
	for _, gap := range a.Gaps {
		if s == after {
			r.Gaps = append(r.Gaps, gap)
		} else if gap.Blocking() {
			gap.Side = "base"
			r.Gaps = append(r.Gaps, gap)
		}
	}
	return nil
}

func (t *tally) addProxies(s side, a *result.Audit) {
	sizes := make(map[string]int64, len(a.Groups))
	for i := range a.Groups {
		sizes[a.Groups[i].ID] = a.Groups[i].Bytes.Total
	}
	for i := range a.Proxies {
		p := &a.Proxies[i]
		name := cmp.Or(p.Workload, "pod/"+p.Name)
		w := t.workloads.at([2]string{p.Namespace, name}, Workload{Namespace: p.Namespace, Name: name})
		s.add(&w.Proxies, 1)
		s.add(&w.Bytes, sizes[p.Group])
	}
}

func (t *tally) addCosts(s side, costs *result.Costs) {
	s.add(&t.report.ScopedSidecars, int64(costs.Scoped))
	for _, bytes := range costs.Other {
		s.add(&t.report.Shared, bytes)
	}
	for _, n := range costs.Namespaces {
		s.add(&t.namespaces.at(n.Name, Namespace{Name: n.Name}).Caused, n.Caused)
	}
	for _, cost := range costs.Resources {
		key := cost.Object
		key.Source = result.Source{}
		resource := t.resources.at(key, Resource{Object: cost.Object, Why: cost.Why})
		s.add(&resource.Bytes, cost.Total)
		s.add(&resource.Proxies, int64(cost.Proxies))
	}
}

func (t *tally) addIstiods(s side, snap *snapshot.Snapshot, a *result.Audit) {
	for _, estimate := range capacity.Estimate(capacity.Question{Snapshot: snap, Audit: a}).Istiods {
		istiod := t.istiods.at([2]string{estimate.Cluster, estimate.Revision}, Istiod{Cluster: estimate.Cluster, Revision: estimate.Revision})
		s.add(&istiod.PeakMemory, capacity.PeakMemory(&estimate, estimate.Cases[0].Connections))
		if s == before {
			istiod.VersionBefore = estimate.Version
		} else {
			istiod.VersionAfter = estimate.Version
		}
	}
}

func (t *tally) finish() *Report {
	r := t.report
	for i := range t.workloads.list {
		w := &t.workloads.list[i]
		w.FromProxyCount = w.Bytes.After
		if w.Proxies.Before > 0 {
			w.FromProxyCount = w.Proxies.Delta() * w.Bytes.Before / w.Proxies.Before
		}
		w.FromProxySize = w.Bytes.Delta() - w.FromProxyCount
		r.add(w.Received)
		t.namespaces.at(w.Namespace, Namespace{Name: w.Namespace}).add(w.Received)
	}
	r.BytesPerProxy = r.Bytes.Per(r.Proxies)
	r.Istiods = append([]Istiod{}, t.istiods.list...)
	r.Workloads = t.workloads.largestFirst(
		func(w Workload) bool { return w.isUnchanged() },
		func(w Workload) int64 { return w.Bytes.magnitude() })
	r.Namespaces = t.namespaces.largestFirst(
		func(n Namespace) bool { return n.isUnchanged() && n.Caused.Delta() == 0 },
		func(n Namespace) int64 { return n.Bytes.magnitude() + n.Caused.magnitude() })
	r.Resources = t.resources.largestFirst(
		func(resource Resource) bool { return resource.Bytes.Delta() == 0 },
		func(resource Resource) int64 { return resource.Bytes.magnitude() })
	return r
}
