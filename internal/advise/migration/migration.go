// Package migration plans the move from sidecars to ambient mode.
//
// A survey lists the workloads with their Services and policies. A draft translates them for one set of namespaces, and
// orders the changes into steps. The state after each step is compared with the current mesh, as diff would. The namespaces
// that fail this comparison are removed, and the others are drafted again.
//
// The plan keeps no state of its own. Each step has only the changes that the mesh lacks, so planning again continues a migration.
package migration

import (
	"cmp"
	"context"
	"maps"
	"slices"

	security "istio.io/api/security/v1beta1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Options provide the evidence and select the namespaces.
type Options struct {
	Traffic *traffic.Seen // nil: any client can send any request that the policies allow
	// Dependencies is the index of the current mesh with the same traffic. It can be nil.
	Dependencies *dependency.Index
	Namespace    string // plan only this namespace
	Force        bool   // also plan the namespaces that need a decision
	// Manifests are the objects that were read from files. They have the annotations that a snapshot omits.
	Manifests []runtime.Object
	// Repository decides in which file each change is made. If it is nil, the steps name the sources that the mesh shows.
	Repository *delivery.Repository
	// Progress is called before each comparison. It can be nil.
	Progress func(done, total int)
}

// Estimate classifies the namespaces by their resources, without simulating a request.
func Estimate(ctx context.Context, current *audit.Computation, o Options) (*Plan, error) {
	s := newSurvey(current, o)
	s.network = nil // translating NetworkPolicies takes a quarter of the time, and changes no state
	d := s.draft(nil)
	plan := d.summary()
	if err := d.addMemory(ctx, plan); err != nil {
		return nil, err
	}
	return plan, nil
}

// Run returns the verified steps for the namespaces that can move.
func Run(ctx context.Context, current *audit.Computation, o Options) (_ *Plan, err error) {
	s := newSurvey(current, o)
	if reason, stops := s.stopReason(); stops {
		d := s.draft(nil)
		d.addInstallSteps()
		plan := d.summary()
		plan.Simulated = true
		plan.Stopped = reason.Text
		plan.Steps = append(plan.Steps, filter(d.steps, func(step Step) bool { return !step.Unconfirmed })...)
		return plan, nil
	}
	updates := s.updateSteps()
	if len(updates) > 0 {
		s, err = s.afterUpdates(ctx, updates)
		if err != nil {
			return nil, err
		}
	}
	d, err := newVerifier(s).passingDraft(ctx)
	if err != nil {
		return nil, err
	}
	plan := d.summary()
	plan.Simulated = true
	plan.Steps = append(append(plan.Steps, updates...), d.steps[:d.verifiedSteps()]...)
	plan.OmittedSteps = len(d.steps) - d.verifiedSteps()
	plan.Risks = d.risks()
	if err := d.addMemory(ctx, plan); err != nil {
		return nil, err
	}
	return plan, s.addPossibleSavings(ctx, plan)
}

// draft is the migration of one set of namespaces.
type draft struct {
	*survey
	moving    map[string]bool     // by namespace
	obstacles map[string][]Reason // by namespace

	needs  map[*service]Reason // why a Service gets a waypoint
	called map[calledKey]bool  // see mayBeCalled
	stages map[*workload]stage
	steps  []Step

	// The effects of the steps so far.
	names          map[snapshot.Key]bool // of the generated resources
	plannedSpecs   map[snapshot.Key]any
	plannedLabels  map[*workload]map[string]string
	labeled        map[string]bool // by namespace
	copied         map[copyKey]*snapshot.Meta
	denyRules      map[*policy][]*security.Rule // with the exemptions for waypoints
	unpatchedRules map[*policy][]*security.Rule // before the exemptions that are in no step yet
	guards         []*guard

	losses        []failure              // that no comparison shows
	isolated      []*service             // see keepIsolationAtWaypoint
	opened        map[*workload][]tunnel // by server
	ingressOnly   *netpol.Evaluator      // see keepPortsClosed
	restricted    []*workload            // see keepPortsClosed
	deadOriginals []*policy              // see retire
	deleted       []*policy              // the dead originals, and the policies of which ztunnel can enforce nothing
	reduced       []*policy              // the policies that keep only their L4 rules
	deniedMirrors []string
}

// draft plans the namespaces that neither their resources nor the failures of earlier drafts rule out.
func (s *survey) draft(failures map[string][]Reason) *draft {
	obstacles := map[string][]Reason{}
	moving := map[string]bool{}
	for _, name := range s.candidates {
		obstacles[name] = slices.Concat(s.resourceObstacles[name], failures[name])
		if !slices.ContainsFunc(obstacles[name], s.refuses) {
			moving[name] = true
		}
	}
	s.holdBackServers(moving, obstacles)
	d := s.translate(moving)
	d.obstacles = obstacles
	return d
}

func (s *survey) refuses(r Reason) bool { return r.State == Blocked || !s.Force }

func (s *survey) translate(moving map[string]bool) *draft {
	d := s.newDraft(moving)
	d.findWaypointNeeds()
	d.assignStages()
	d.postponeToNamespace()
	d.addSteps()
	d.checkMirrors()
	return d
}

func (s *survey) newDraft(moving map[string]bool) *draft {
	return &draft{
		survey: s, moving: moving, called: map[calledKey]bool{}, guards: slices.Clone(s.earlierGuards),
		names: map[snapshot.Key]bool{}, plannedSpecs: map[snapshot.Key]any{}, plannedLabels: map[*workload]map[string]string{},
		labeled: map[string]bool{}, copied: map[copyKey]*snapshot.Meta{},
		denyRules: map[*policy][]*security.Rule{}, unpatchedRules: map[*policy][]*security.Rule{}, opened: map[*workload][]tunnel{},
	}
}

func (d *draft) moves(w *workload) bool {
	return w.role == sidecar && !w.keepsSidecar && d.moving[w.Namespace]
}

func (s *survey) hasYetToMove(w *workload) bool {
	return hasSidecar(w) && !w.keepsSidecar || s.isAssumedAmbient(w)
}

func (d *draft) summary() *Plan {
	plan := &Plan{Namespaces: []Namespace{}, Steps: []Step{}}
	for _, name := range d.candidates {
		ns := Namespace{Name: name, State: Ready, Reasons: slices.Clone(d.obstacles[name]), After: d.namespacesBefore(name)}
		ns.Migrated = !slices.ContainsFunc(d.inNamespace[name], d.hasYetToMove) && len(d.footing.uncaptured) == 0
		ns.Planned = d.moving[name] && !ns.Migrated
		if len(ns.Reasons) == 0 && !ns.Migrated {
			ns.Reasons = d.waypointReasons(name)
		}
		slices.SortStableFunc(ns.Reasons, func(a, b Reason) int {
			return cmp.Or(slices.Index(States, b.State)-slices.Index(States, a.State), min(len(a.WaitsFor), 1)-min(len(b.WaitsFor), 1))
		})
		if len(ns.Reasons) > 0 {
			ns.State = ns.Reasons[0].State
		}
		plan.Namespaces = append(plan.Namespaces, ns)
	}
	plan.markRoots()
	return plan
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

func filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// examples lists the first few of some names.
func examples(names []string) string {
	const shown = 3
	return textui.Examples(distinct(names), shown)
}
