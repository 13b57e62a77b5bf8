// Package capacity estimates istiod's memory and CPU needs from its settings and the predicted proxy configuration.
//
// The coefficients come from measurements (conformance/measurements.md), and every input value records its source.
package capacity

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Question is what an estimate is made of.
type Question struct {
	Snapshot *snapshot.Snapshot
	Audit    *result.Audit // of all proxies of the snapshot, with the Diagnostics of its input
	// Before is the mesh without the change that Snapshot includes; nil without a change. Measurements describe that mesh.
	Before  *Question
	Others  []Other // what would help, from the model
	WhatIf  WhatIf
	Scrapes []Scrape // of the pods of the one istiod that is asked for; empty: their connections are even
	// Monitored has the pods of all revisions, as Prometheus reports them. It replaces Scrapes.
	Monitored []Scrape

	Calibration *result.Calibration // to the user's own pods; nil: memory is as it was measured elsewhere
}

// Other is the mesh with other objects, which change what istiod sends.
type Other struct {
	Audit  *result.Audit // needs only its mesh, proxies and groups
	Scopes ScopeSizes
	Many   map[string]int // how many proxies each stands for, by "namespace/name[@cluster]"; nil: for itself
	Text   string         // what it has more
	Needs  string         // what has to hold for it; empty: nothing
}

// Estimate answers for each revision, first for the one whose pods come nearest to their memory.
func Estimate(q Question) *result.Capacity {
	out := &result.Capacity{
		APIVersion: result.APIVersion, Kind: result.KindCapacityReport, Istiods: []result.Istiod{}, Gaps: slices.Clone(q.Audit.Gaps),
	}
	for _, e := range q.istiods() {
		out.Istiods = append(out.Istiods, e.Istiod)
	}
	slices.SortStableFunc(out.Istiods, func(a, b result.Istiod) int { return cmp.Compare(fullness(b.Cases), fullness(a.Cases)) })
	if livecluster.HasExternalIstiod(q.Snapshot) {
		out.Gaps = append(out.Gaps, result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll,
			Text: "istiod's replicas, memory and other clusters are unknown. If you operate it, run capacity on its cluster, " +
				"and add this cluster with --remote"})
	}
	if len(q.Snapshot.Remotes) > 0 {
		out.Gaps = append(out.Gaps, result.Gap{Kind: result.Assumed,
			Text: "the memory model was measured in a single-cluster mesh. For this multicluster mesh, the estimate includes " +
				"the endpoints of all clusters. A Service that several clusters define is counted once"})
	}
	if len(q.Scrapes)+len(q.Monitored) == 0 {
		out.Gaps = append(out.Gaps, result.Gap{Kind: result.Assumed,
			Text: "proxy connections are assumed to be spread evenly across istiod's pods. Use --prometheus to read the real counts"})
	}
	out.Gaps = append(out.Gaps,
		result.Gap{Kind: result.Assumed,
			Text: "the memory model was measured with up to 9,500 connections, 20,000 endpoints and 2 CPUs. In production-like meshes, " +
				"istiod needed 9% to 46% more than predicted. Without a memory limit, it can need two to three times the prediction " +
				"when all proxies reconnect"})
	return out
}

// istiods estimates each selected revision.
func (q Question) istiods() (list []*istiod) {
	loads := loadsOf(q.Audit, ScopeSizesOf(q.Audit), nil)
	others := make([]map[controlPlane]result.Load, len(q.Others))
	for i := range q.Others {
		others[i] = loadsOf(q.Others[i].Audit, q.Others[i].Scopes, q.Others[i].Many)
	}
	before := q.istiodsBefore()
	all := 0
	injectedPods, plainPods := countPods(q.Snapshot)
	for plane, l := range loads {
		l.InjectedPods, l.PlainPods = injectedPods, plainPods
		loads[plane] = l
		if only := q.Snapshot.Overrides.Revision; only == "" || only == plane.revision {
			all += l.Connections
		}
	}
	for _, c := range q.Audit.Mesh.ControlPlanes {
		if only := q.Snapshot.Overrides.Revision; only != "" && only != c.Revision {
			continue
		}
		own := q
		var replaced []Scrape
		if len(q.Monitored) > 0 {
			own.Scrapes, replaced = q.monitoredPodsOf(&c)
		}
		if c.Ref.Cluster != "" {
			remote := *q.Snapshot.In(c.Ref.Cluster)
			remote.Overrides = q.Snapshot.Overrides.On(remote.Overrides)
			own.Snapshot = &remote
		}
		plane := controlPlane{c.Cluster, c.Revision}
		own.WhatIf.Connections = q.WhatIf.Connections.part(loads[plane].Connections, all)
		list = append(list, own.istiod(&c, loads[plane], others, replaced, before[plane]))
	}
	return list
}

// loadsOf adds up what the proxies of each revision are sent; many is as in Other.
func loadsOf(a *result.Audit, scopes ScopeSizes, many map[string]int) map[controlPlane]result.Load {
	groups := make(map[string]*result.Group, len(a.Groups))
	for i := range a.Groups {
		groups[a.Groups[i].ID] = &a.Groups[i]
	}
	loads := map[controlPlane]result.Load{}
	for _, c := range a.Mesh.ControlPlanes {
		loads[controlPlane{c.Cluster, c.Revision}] = result.Load{
			Services: a.Mesh.Services, Endpoints: a.Mesh.EndpointRows, UndiscoveredPods: c.UndiscoveredPods,
		}
	}
	for i := range a.Proxies {
		p := &a.Proxies[i]
		if p.Idle {
			continue
		}
		plane := controlPlane{primaryOf(a, p.Cluster), p.Revision}
		l, g, n := loads[plane], groups[p.Group], 1
		if many != nil {
			n = many[sampleID(p)]
		}
		l.Connections += n
		l.Names += int64(n * g.Counts.CDS)
		l.Bytes += int64(n) * g.Bytes.Total
		l.Assignments += int64(n) * g.Bytes.EDS
		l.PodBytes += int64(n) * scopes[g.Scope].podBytes
		l.LargestAssignments += int64(n) * scopes[g.Scope].largestAssignment
		loads[plane] = l
	}
	return loads
}

// istiod is the estimate of one revision on its way.
type istiod struct {
	result.Istiod
	pod    *pod
	found  *snapshot.Istiod // nil: none
	whatIf WhatIf
	loads  []podLoad  // of the fullest pod in each case
	above  [2]float64 // connections that the two fullest have more than the mean
	actual WhatIf     // makes the connections there are of those that were predicted

	exceeds string // which pod uses more memory than is predicted; empty: none
	unseen  string // of which pods nobody said anything; empty: of none

	before     *istiod // the same revision without the change; can be nil
	configured int64   // the number of pods according to the resources, whatever was measured
	savedShare float64 // the share of the busiest pod's peak that the change saves, from 0 to 1

	replaced []Scrape // the pods that ran in the last 7 days, but no longer do

	scaler  *snapshot.Scaler   // of the Deployment; nil: none
	resumes *snapshot.Scaler   // the same once its pause ends; nil: it has none
	rivals  []*snapshot.Scaler // others for the same, which should go
	budgets []*snapshot.Budget // of its pods
	stray   *snapshot.Meta     // an autoscaler or budget called istiod's that is for nothing; nil: none
	resizer *snapshot.Meta     // a VerticalPodAutoscaler of the Deployment; nil: none
}

func (q *Question) istiod(
	c *result.ControlPlane, load result.Load, others []map[controlPlane]result.Load, replaced []Scrape, before *istiod,
) *istiod {
	version, _ := mesh.ParseVersion(c.Version)
	found := deploymentOf(q.Snapshot, c.Ref)
	e := &istiod{pod: podOf(found, version, q.Snapshot), found: found, whatIf: q.WhatIf, replaced: replaced, before: before}
	e.Revision, e.Version, e.Ref, e.Load, e.Calibration = c.Revision, c.Version, c.Ref, load, q.Calibration
	e.Cluster = c.Cluster
	e.attach(q.Snapshot)
	e.Settings = e.pod.settings()
	e.Settings.Replicas, e.Settings.ConnectionAge = e.replicas(), ConnectionAge(found)
	e.Settings.MaxSurge, e.Settings.MaxUnavailable = e.strategy()
	e.configured = e.Settings.Replicas.Value
	if l := e.loadOf(&e.Load, 1, &e.Settings); l.quiet() < filePages {
		e.Calibration = nil // it was fitted to another mesh
	}
	switch {
	case before != nil:
		e.adoptMeasurements()
	case len(q.Monitored) == 0:
		e.scraped(q.Scrapes, "--metrics")
	case len(q.Scrapes) == 0:
		e.unseen = "that connections are spread evenly, because Prometheus has no metrics for this istiod's pods"
	default:
		e.scraped(q.Scrapes, "--prometheus")
	}
	e.cases()
	e.Change = e.change()
	e.Never = e.never(unreadOf(q.Audit))
	e.Verdict = e.verdict()
	if livecluster.HasExternalIstiod(q.Snapshot) {
		e.External, e.Verdict = true, result.NothingToJudge
	}
	now := e.loadOf(&e.Load, float64(e.Cases[0].Connections), &e.Settings)
	e.Push = now.push(&e.Settings)
	e.PublishedMemory = int64(now.published())
	e.Reach = reach(now, &e.Load, float64(e.Settings.Memory.Value))
	e.Enough = e.enough()
	e.knobs(q.Others, others)
	e.conflicts()
	e.Assumed = e.assumed(q.Snapshot, q.Audit)
	for _, text := range []string{e.manyProcessors(), e.startupAssumption(), e.unseen, e.exceeds, ambientAssumption(q.Audit, c.Revision)} {
		if text != "" {
			e.Assumed = append(e.Assumed, text)
		}
	}
	if n := load.UndiscoveredPods; n > 0 {
		e.Assumed = append(e.Assumed, "a pod outside discoverySelectors needs as much memory as an endpoint (istiod still caches "+
			counted(n, "such pod")+")")
	}
	if q.Calibration != nil && e.Calibration == nil {
		e.Assumed = append(e.Assumed, "the default memory model applies. The calibration is NOT USED because it predicts implausibly low "+
			"memory for this mesh. Run capacity fit with metrics from this mesh")
	}
	return e
}

// loadOf is a pod's part of a load.
func (e *istiod) loadOf(l *result.Load, connections float64, s *result.Settings) podLoad {
	all := float64(max(l.Connections, 1))
	busy := min(s.PushThrottle.Value, byProcessors(s.Processors.Value))
	return podLoad{
		services: float64(l.Services), endpoints: float64(l.Endpoints), connections: connections, undiscovered: float64(l.UndiscoveredPods),
		names: float64(l.Names) / all, bytes: float64(l.Bytes) / all,
		largestAssignment: float64(l.LargestAssignments) / all, injectedPods: float64(l.InjectedPods), plainPods: float64(l.PlainPods),
		inFlight: float64(busy), extraInFlight: float64(s.PushThrottle.Value - busy), tls: true, gcPercent: float64(s.GC.Value),
		own: e.Calibration, times: e.times(), unexplained: e.unexplained(),
	}
}

// times is by how many times its pods use more memory than is predicted; 0: they do not.
func (e *istiod) times() float64 {
	if e.Scraped == nil {
		return 0
	}
	return e.Scraped.Times
}
