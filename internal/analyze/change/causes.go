package change

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
)

// Limits of the search for causes. Findings beyond them keep the causes that their paths suggest.
const (
	maxCauseStates   = 32 // intermediate meshes
	maxCauseFindings = 64
	maxReplays       = 8 // requests for each finding
)

// replay is a request that reproduces a finding.
type replay struct {
	client     *reach.Client
	request    dataplane.Request
	outcome    result.Outcome // in the head mesh
	namespaces []string       // that its paths involve
}

func newReplay(v *verdict) replay {
	r := replay{client: v.Client, request: v.Request, outcome: describeOutcome(&v.traced)}
	for _, p := range slices.Concat(v.Before.Paths, v.traced.Paths) {
		for _, step := range p.Steps {
			if r.namespaces = append(r.namespaces, step.Object.Namespace); step.Flow.At == nil {
				continue
			}
			r.namespaces = append(r.namespaces, step.Flow.At.Namespace)
			for _, svc := range step.Flow.At.Proxy().View.ServicesByHost(envoy.ParseClusterName(step.Outcome.Cluster).Host) {
				r.namespaces = append(r.namespaces, svc.Namespace)
			}
		}
	}
	slices.Sort(r.namespaces)
	r.namespaces = slices.Clone(slices.Compact(r.namespaces))
	return r
}

// reproduces reports whether the request has the same outcome in a mesh as in the head mesh.
func (r *replay) reproduces(network *dataplane.Network) bool {
	s, ok := trace(network, r.client.Request(r.request, reach.Head))
	if !ok { // the workload still has its old name
		if s, ok = trace(network, r.client.Request(r.request, reach.Base)); !ok {
			return false
		}
	}
	got, want := describeOutcome(&s), &r.outcome
	return got.Fate == want.Fate && got.Reason == want.Reason && got.Status == want.Status && got.Flag == want.Flag &&
		reach.CompareShares(got.Share, want.Share) == 0 && (!want.Works || slices.EqualFunc(got.AnsweredBy, want.AnsweredBy, sameBackend))
}

func sameBackend(a, b result.Answer) bool {
	return a.Service == b.Service && a.Port == b.Port && a.Subset == b.Subset && reach.CompareShares(a.Weight, b.Weight) == 0
}

// MeshBuilder returns the base mesh with some inputs applied. It may omit the Services, pods and
// endpoints outside the given namespaces.
type MeshBuilder func(inputs []string, namespaces map[string]bool) *mesh.Mesh

// FindCauses replays each regression, and each other finding with several suspects, in at most limit intermediate
// meshes. Its causes become the inputs that produce it alone or, if none does, a minimal set that produces it together.
func (a *Analysis) FindCauses(ctx context.Context, build MeshBuilder, limit int) error {
	s := &causeSearch{results: map[string]map[*finding]bool{}, remaining: limit}
	namespaces, suspected := map[string]bool{}, map[string]bool{}
	for _, f := range a.findings {
		if len(f.replays) == 0 || len(s.open) == maxCauseFindings {
			continue
		}
		s.open = append(s.open, f)
		for i := range f.replays {
			addAll(namespaces, f.replays[i].namespaces)
		}
		addAll(suspected, f.Causes)
	}
	s.network = func(inputs []string) *dataplane.Network {
		a.options.progress("finding causes", limit-s.remaining, 0)
		if ctx.Err() != nil {
			s.remaining = 0
		}
		network := a.newNetwork(build(inputs, namespaces), nil)
		network.AdoptNamespaces(a.networks[reach.Base])
		return network
	}
	var suspects, others []string
	for i := range a.diff().Inputs {
		if id := a.diff().Inputs[i].ID; suspected[id] {
			suspects = append(suspects, id)
		} else {
			others = append(others, id)
		}
	}
	for ; len(s.open) > 0 && s.remaining >= 0; s.open = s.open[1:] {
		s.solve(s.open[0], suspects, others)
	}
	a.addOtherSidecars()
	setCalls(a.diff(), a.findings)
	return ctx.Err()
}

func addAll(set map[string]bool, members []string) {
	for _, member := range members {
		set[member] = true
	}
}

type causeSearch struct {
	network   func(inputs []string) *dataplane.Network
	open      []*finding
	results   map[string]map[*finding]bool // by the applied inputs
	remaining int                          // meshes; negative once the search needed more
}

func (s *causeSearch) solve(f *finding, suspects, others []string) {
	all := slices.Concat(suspects, others)
	if s.occurs(f, nil) || !s.occurs(f, all) { // a rule inferred it, so traces do not show it
		return
	}
	causes := slices.Concat(s.sufficient(f, suspects), s.sufficient(f, others))
	together := len(causes) == 0
	if together {
		causes = s.minimal(f, nil, all)
	}
	if s.remaining >= 0 {
		f.Causes, f.Together = slices.Sorted(slices.Values(causes)), together && len(causes) > 1
	}
}

// occurs reports whether applying only some inputs produces a finding.
func (s *causeSearch) occurs(f *finding, inputs []string) bool {
	key := strings.Join(slices.Sorted(slices.Values(inputs)), " ")
	if s.results[key] == nil {
		if s.remaining--; s.remaining < 0 {
			return false
		}
		network, results := s.network(inputs), map[*finding]bool{}
		for _, open := range s.open { // building the mesh is the expensive part
			results[open] = slices.ContainsFunc(open.replays, func(r replay) bool { return r.reproduces(network) })
		}
		s.results[key] = results
	}
	return s.results[key][f]
}

// sufficient returns the inputs that produce a finding on their own, by bisection.
func (s *causeSearch) sufficient(f *finding, inputs []string) []string {
	if len(inputs) == 0 || !s.occurs(f, inputs) {
		return nil
	}
	if len(inputs) == 1 {
		return inputs
	}
	half := len(inputs) / 2
	return slices.Concat(s.sufficient(f, inputs[:half]), s.sufficient(f, inputs[half:]))
}

// minimal returns a minimal subset of inputs that produces a finding together with those that are
// already applied (Junker's QuickXplain).
func (s *causeSearch) minimal(f *finding, applied, inputs []string) []string {
	if len(inputs) < 2 {
		return inputs
	}
	needed := func(applied, inputs []string) []string {
		if s.occurs(f, applied) {
			return nil
		}
		return s.minimal(f, applied, inputs)
	}
	first, second := inputs[:len(inputs)/2], inputs[len(inputs)/2:]
	second = needed(slices.Concat(applied, first), second)
	return slices.Concat(needed(slices.Concat(applied, second), first), second)
}

// partialMesh is the default MeshBuilder. If namespaces is nil, it omits nothing.
func (a *Analysis) partialMesh(inputs []string, namespaces map[string]bool) *mesh.Mesh {
	base, head := a.networks[reach.Base].Mesh.Snapshot, a.networks[reach.Head].Mesh.Snapshot
	if namespaces != nil {
		base, head = base.Around(namespaces), head.Around(namespaces)
	}
	applied, objects, overrides := map[string]bool{}, map[string]map[snapshot.Key]bool{}, base.Overrides
	addAll(applied, inputs)
	for i := range a.diff().Inputs {
		in := &a.diff().Inputs[i]
		if in.Kind == result.InputObject {
			cluster := in.Ref().Cluster
			if objects[cluster] == nil {
				objects[cluster] = map[snapshot.Key]bool{}
			}
			objects[cluster][keyOf(in.Ref())] = applied[in.ID]
		}
		if applied[in.ID] && isSetting(in) {
			overrides = head.Overrides
		}
	}
	partial := *partlyInAllClusters(base, head, objects)
	partial.Overrides = overrides
	return mesh.New(&partial)
}
