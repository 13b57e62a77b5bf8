// Package suggest proposes Sidecars and settings that reduce proxy configuration. It derives
// the hosts that each namespace needs from observed traffic and from the mesh, and proposes
// a change only if the predicted xDS for those hosts is identical before and after, and diff's
// comparison finds the same outcomes for their requests and for the gateways' routes.
package suggest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/capacity"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/pushes"
	"github.com/mesh-audit/mesh-audit/internal/load/proxylogs"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/shared/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// Options provide the evidence and select the proposals.
type Options struct {
	Traffic *traffic.Seen // nil: use declared dependencies only
	// Pushes is istiod's log. With it, the changes are ranked by the push traffic that they save.
	Pushes *pushlog.Log
	// StaleDays counts the most recent days for which Prometheus has no traffic.
	StaleDays int
	// Logs adds the proxies' logs to Traffic. It can be nil.
	Logs *proxylogs.Reader
	// Manifests supply the annotations of existing Sidecars, which a snapshot omits.
	Manifests []runtime.Object
	// Files have the Sidecars to update. They replace those of the input.
	Files *Files

	Per          Level
	Namespace    string // propose for this namespace only
	Canary       string // propose for this workload only, as "name" or "kind/name"
	Top          int    // maximum number of proposals; 0 for all
	All          bool   // only affects the text report
	Exact        bool   // never shorten a list of hosts to "namespace/*"
	CheckOnly    bool   // only report missing hosts, for which any time window is useful
	DeclaredOnly bool   // without traffic data, propose Sidecars to apply, instead of estimating the largest saving
	AddOnly      bool   // only add missing hosts to existing Sidecars
	Force        bool   // accept traffic data that is short, partial or mostly from unknown clients
	Demo         bool   // the traffic data is an example, which has no time window

	// NoHostNames omits Risk.Names, which has most hosts of the mesh for each Sidecar.
	NoHostNames bool
	// Progressf is called with the current stage. It can be nil.
	Progressf func(format string, args ...any)

	forCapacity bool // the Sidecars are only measured, so their requests are not compared
}

// planner holds the state of one run.
type planner struct {
	Options
	ctx      context.Context // of the run
	report   *Report
	snap     *snapshot.Snapshot
	home     *mesh.Cluster // where the proposals are applied
	views    []*mesh.View  // the control planes that read its Sidecars
	network  *dataplane.Network
	current  *audit.Computation
	capacity *result.Capacity
	base     *model
	imports  *dependency.SidecarCheck
	indexes  map[string]*dependency.Hosts
	targets  []*target
	gateways []*client
	verified []*draft

	unreadLogs []UnreadLog

	// For the backtest: ignored is the most recent part of the traffic data, and observedOnly ignores declared dependencies.
	ignored      time.Duration
	observedOnly bool

	workload *pushes.Workload               // nil without Options.Pushes
	defined  map[result.Ref][]*mesh.Service // see servicesOf

	changedNetwork *dataplane.Network // see networkAfter

	dependencies *dependency.Index
	clients      map[dependency.Client][]*client
	strict       map[*mesh.Service]bool // cache of requiresMTLS
	witnesses    *dependency.Witnesses  // for clients whose own reports do not count; built on first use
	witnessed    map[string]bool        // the hosts whose servers report all of those clients

	unproxied  map[string][]string // the observed hosts of clients without an Envoy, by "namespace/workload"
	outbound   outboundIndex
	imported   *importedServices
	graphs     map[*scope.Scope]*routeGraph
	routeSets  map[xdslist.Key[*mesh.VirtualService]]routeSet
	exposures  map[exposureKey]exposure
	drafted    map[snapshot.Key]bool   // new workload Sidecars
	labeled    map[[3]string][]*client // by namespace, label and value; built on first use
	revisioned map[string]result.Ref   // a resource for each value of the istio.io/rev label; built on first use
}

// auditOptions request what the verification compares.
func (o *Options) auditOptions() audit.Options {
	verifies := !o.CheckOnly
	return audit.Options{Brief: true, Sizes: true, Parts: verifies, SharedParts: true, Digests: verifies, Messages: verifies}
}

// Run computes and verifies the proposals. It fails if the traffic data is unfit as evidence,
// or if the options select no sidecar proxy.
func Run(ctx context.Context, snap *snapshot.Snapshot, o Options) (*Report, error) {
	snap, warnings, err := o.Files.overlay(snap, o.Manifests)
	if err != nil {
		return nil, err
	}
	options := o.auditOptions()
	options.Costs = true
	options.Progress = o.counter("computing configuration", "proxies")
	current, err := audit.Compute(snap, options)
	if err != nil {
		return nil, err
	}
	p := newPlanner(ctx, current, current.Mesh().Clusters[0], o)
	if o.Logs != nil && o.Traffic != nil {
		if err := p.begin("reading proxy logs"); err != nil {
			return nil, err
		}
		unread := p.readProxyLogs()
		p = newPlanner(ctx, current, p.home, o)
		p.unreadLogs = unread
	}
	p.report.Warnings = append(p.report.Warnings, warnings...)
	if err := p.checkClusters(); err != nil {
		return nil, err
	}
	return p.report, p.plan()
}

func newPlanner(ctx context.Context, current *audit.Computation, home *mesh.Cluster, o Options) *planner {
	snap := current.Mesh().Snapshot
	p := &planner{
		Options: o, ctx: ctx, snap: snap, current: current, home: home, views: current.Mesh().ViewsOf(home),
		indexes: map[string]*dependency.Hosts{}, dependencies: dependency.New(current.Mesh(), o.Traffic),
		clients: map[dependency.Client][]*client{}, strict: map[*mesh.Service]bool{},
		exposures: map[exposureKey]exposure{}, network: networkOf(current), unproxied: map[string][]string{},
		capacity: capacity.Estimate(capacity.Question{Snapshot: snap, Audit: current.Audit}),
		report: &Report{
			APIVersion: result.APIVersion, Kind: KindReport, Bytes: current.Audit.Mesh.Totals.Bytes, Gaps: current.Audit.Gaps,
			Missing: []MissingHost{}, Proposals: []Proposal{}, Notes: []Note{}, Skipped: []Skipped{}, Warnings: []string{}, current: current,
		},
	}
	p.base = p.newAuditedModel(current)
	p.imports = p.dependencies.NewSidecarCheck(p.dependencies.Observations())
	p.graphs = map[*scope.Scope]*routeGraph{}
	p.routeSets = map[xdslist.Key[*mesh.VirtualService]]routeSet{}
	for _, view := range p.views {
		p.indexes[view.Revision] = p.dependencies.Hosts(view)
	}
	p.report.dependencies = p.dependencies
	p.report.ConfigMapsUnread = livecluster.HasUnreadConfigMaps(snap)
	p.report.inManifests = sidecarKeys(o.Manifests)
	p.report.templates = map[string]bool{}
	p.report.addOnly = o.AddOnly
	if snap.Partial != "" {
		text := "only namespace " + snap.Partial + " was read, so the routes and policies of other namespaces are unknown"
		p.report.Gaps = append(p.report.Gaps, result.Gap{Kind: result.Unread, All: true, Text: text})
	}
	return p
}

func (p *planner) plan() error {
	if err := p.begin("finding dependencies"); err != nil {
		return err
	}
	p.findTargets()
	if err := p.observe(); err != nil {
		return err
	}
	p.assignEvidence()
	p.recordSilence()
	if err := p.filterTargets(); err != nil {
		return err
	}
	for _, t := range p.targets {
		p.findMissing(t)
	}
	if err := p.checkPeriods(); err != nil {
		return err
	}
	p.findSigns()
	if p.CheckOnly {
		p.offerAccessLogs()
		return nil
	}
	for _, t := range p.targets {
		t.needs = p.needsOf(t, t.clients, &t.absent)
	}
	if err := p.proposeSidecars(); err != nil {
		return err
	}
	if p.AddOnly {
		return nil
	}
	if err := p.compareLevels(); err != nil {
		return err
	}
	p.offerAccessLogs()
	p.readPushes()
	if err := p.priceSidecars(); err != nil {
		return err
	}
	p.findUnused()
	p.warnOfUnknownHosts()
	if p.Namespace == "" && p.Canary == "" {
		if err := p.addNotes(); err != nil {
			return err
		}
	}
	p.rankChanges()
	return nil
}

// proposeSidecars drafts, verifies, measures and selects the Sidecars.
func (p *planner) proposeSidecars() error {
	if err := p.begin("drafting Sidecars"); err != nil {
		return err
	}
	all, err := p.drafts()
	if err != nil {
		return err
	}
	applied, err := p.verify(all)
	if err != nil {
		return err
	}
	drafts := slices.DeleteFunc(slices.Clone(all), isRejected)
	if len(drafts) > 0 && !p.forCapacity {
		if err := p.verifyRequests(drafts, applied); err != nil {
			return err
		}
		again, err := p.answerObjections(drafts, applied)
		if err != nil {
			return err
		}
		if again {
			return p.proposeSidecars()
		}
	}
	if p.Canary == "" && undoRejectedSplits(all) {
		return p.proposeSidecars()
	}
	p.verified = slices.DeleteFunc(all, isRejected)
	p.choose(p.measure(p.verified, applied.Audit))
	p.report.applied = func() (*audit.Computation, error) {
		if len(p.report.Proposals) == len(drafts) {
			return applied, nil
		}
		var listed []*draft
		for i := range p.report.Proposals {
			listed = append(listed, &draft{sidecar: p.report.Proposals[i].sidecar})
		}
		return audit.Compute(p.withDrafts(listed), audit.Options{Brief: true, Sizes: true})
	}
	return nil
}

// BeforeAndAfter returns the sizes of the current mesh and of the mesh with the listed proposals.
func (r *Report) BeforeAndAfter() (before, after *audit.Computation, err error) {
	after, err = r.applied()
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

func (p *planner) index(view *mesh.View) *dependency.Hosts { return p.indexes[view.Revision] }
