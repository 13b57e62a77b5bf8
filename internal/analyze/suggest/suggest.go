// Package suggest proposes Sidecars and settings that reduce proxy configuration. It derives
// the hosts that each namespace needs from observed traffic and from the mesh, and proposes
// a change only if the predicted xDS for those hosts is identical before and after.
package suggest

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/capacity"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
)

// Options provide the evidence and select the proposals.
type Options struct {
	Traffic *traffic.Seen // nil: use declared dependencies only
	// Manifests supply what a snapshot omits: container environments, ConfigMaps and annotations.
	Manifests []runtime.Object

	Namespace string // propose for this namespace only
	Canary    string // propose for this workload only, as "name" or "kind/name"
	Top       int    // maximum number of proposals; 0 selects by saving
	All       bool
	Exact     bool // never shorten a list of hosts to "namespace/*"
	CheckOnly bool // only report missing hosts, for which any time window is useful
	Force     bool // accept traffic data that is short, partial or mostly from unknown clients
	Demo      bool // the traffic data is an example, which has no time window
}

// planner holds the state of one run.
type planner struct {
	Options
	report   *Report
	snap     *snapshot.Snapshot
	current  *audit.Computation
	capacity *result.Capacity
	base     *model
	unscoped *model // the mesh without any Sidecar
	indexes  map[string]*hostIndex
	targets  []*target
	gateways []*client

	revisioned map[string]result.Ref // a resource for each value of the istio.io/rev label; built on first use
}

var sizesOnly = audit.Options{Brief: true, Sizes: true}

// Run computes and verifies the proposals. It fails if the traffic data is unfit as evidence,
// or if the options select no sidecar proxy.
func Run(snap *snapshot.Snapshot, o Options) (*Report, error) {
	current, err := audit.Compute(snap, sizesOnly)
	if err != nil {
		return nil, err
	}
	withoutSidecars := *snap
	withoutSidecars.Sidecars = nil
	p := &planner{
		Options: o, snap: snap, current: current, indexes: map[string]*hostIndex{},
		base: newModel(current.Mesh()), unscoped: newModel(current.Mesh().WithSidecars(&withoutSidecars)),
		capacity: capacity.Estimate(capacity.Question{Snapshot: snap, Audit: current.Audit}),
		report: &Report{
			APIVersion: result.APIVersion, Kind: KindReport, Bytes: current.Audit.Mesh.Totals.Bytes, Gaps: current.Audit.Gaps,
			Missing: []MissingHost{}, Proposals: []Proposal{}, Notes: []Note{}, Skipped: []Skipped{}, Warnings: []string{}, current: current,
		},
	}
	if err := p.checkClusters(); err != nil {
		return nil, err
	}
	for _, view := range localViews(current.Mesh()) {
		p.indexes[view.Revision] = newHostIndex(view)
	}
	if snap.Partial != "" {
		text := "only namespace " + snap.Partial + " was read, so the routes and policies of other namespaces are unknown"
		p.report.Gaps = append(p.report.Gaps, result.Gap{Kind: result.Unread, All: true, Text: text})
	}
	p.findTargets()
	if err := p.observe(); err != nil {
		return nil, err
	}
	p.declare()
	p.scanManifests()
	if err := p.filterTargets(); err != nil {
		return nil, err
	}
	for _, t := range p.targets {
		p.findMissing(t)
		t.needs = p.needsOf(t, t.clients)
	}
	if o.CheckOnly {
		return p.report, nil
	}
	drafts, err := p.drafts()
	if err != nil {
		return nil, err
	}
	proposals, err := p.measure(p.verify(drafts))
	if err != nil {
		return nil, err
	}
	p.choose(proposals)
	p.warnOfUnknownHosts()
	if o.Namespace == "" && o.Canary == "" {
		err = p.addNotes()
	}
	return p.report, err
}

// BeforeAndAfter returns the sizes of the current mesh and of the mesh with the listed proposals.
func (r *Report) BeforeAndAfter() (before, after *audit.Computation, err error) {
	var sidecars []sidecar
	for i := range r.Proposals {
		sidecars = append(sidecars, r.Proposals[i].sidecar)
	}
	after, err = audit.Compute(withSidecars(r.current.Mesh().Snapshot, sidecars), sizesOnly)
	return r.current, after, err
}

func withSidecars(snap *snapshot.Snapshot, sidecars []sidecar) *snapshot.Snapshot {
	byName := func(a, b sidecar) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}
	all := slices.Concat(sidecars, snap.Sidecars)
	slices.SortStableFunc(all, byName)
	out := *snap
	out.Sidecars = slices.CompactFunc(all, func(a, b sidecar) bool { return byName(a, b) == 0 })
	return &out
}

func (p *planner) skip(subject, reason string) {
	if s := (Skipped{subject, reason}); !slices.Contains(p.report.Skipped, s) {
		p.report.Skipped = append(p.report.Skipped, s)
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func refText(r result.Ref) string { return r.Kind + " " + r.Namespace + "/" + r.Name }
