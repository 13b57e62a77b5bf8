package audit

import (
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/cost"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// run is the state of one run.
type run struct {
	*assembly
	*revision
	o      Options
	mesh   *mesh.Mesh
	chosen [][]*mesh.Proxy // of each view
	total  int             // of chosen
	like   [][]*batch      // of each view of a mesh that differs only in its Sidecars; nil: none

	sameInbound [][]*batch                  // of each view of a mesh whose edits keep edits.InboundCache; nil: none
	earlier     []xds.Earlier               // for each view; nil if no resources can be copied
	relocate    func(result.Ref) result.Ref // see xds.Earlier
	kept        *keptScopes                 // nil if all scopes are computed

	// listObjects fills in the audit's objects, or waits until that is done.
	listObjects func() error
}

func newRun(m *mesh.Mesh, o Options, base *Computation) *run {
	r, snap := &run{o: o, mesh: m}, m.Snapshot
	out := &result.Audit{
		APIVersion: result.APIVersion, Kind: result.KindScopeReport,
		Proxies: []result.Proxy{}, Groups: []result.Group{}, Scopes: []result.Scope{}, Reasons: []result.Reason{}, Gaps: []result.Gap{},
	}
	out.Gaps = append(append(out.Gaps, snap.AllGaps()...), r.mesh.Gaps...)
	out.Idle = r.mesh.Idle
	r.revision = edits.NewRevision(snap, out)
	r.o.Brief = o.Brief && !o.Details
	r.assembly = &assembly{out: out, ledger: newLedger(o.Details), sizes: o.Sizes, excluded: map[string][]scope.Exclusion{}}
	if o.Costs && base == nil {
		r.costs = cost.NewLedger(restOf, r.ledger.ownerOf)
	}
	if o.Details {
		out.ObjectsFormat = objectsFormat
	}
	r.listObjects = sync.OnceValue(func() (err error) {
		switch {
		case o.Brief && !o.Details:
		case base == nil && o.Details && o.Head != nil:
			out.Objects, err = snap.ObjectsBefore(o.Head)
		case base == nil:
			out.Objects, err = snap.Objects(o.Details)
		default:
			out.Objects, err = snap.ObjectsSince(base.mesh.Snapshot, base.Audit.Objects, o.Details)
		}
		if o.Details {
			r.indexObjects()
		}
		return err
	})
	r.chosen = make([][]*mesh.Proxy, len(r.mesh.Views))
	for i, view := range r.mesh.Views {
		for _, p := range view.Proxies {
			if o.Select.selects(p) {
				r.chosen[i] = append(r.chosen[i], p)
			}
		}
		r.total += len(r.chosen[i])
	}
	return r
}

func (r *run) progress(done int) {
	if r.o.Progress != nil {
		r.o.Progress(done, r.total)
	}
}

// all computes all chosen proxies.
func (r *run) all() (*Computation, error) {
	r.listObjects = background.Start(r.listObjects)
	c := &Computation{revision: r.revision, Audit: r.out, mesh: r.mesh, options: r.o}
	done := 0
	for i, view := range r.mesh.Views {
		batches := chosenBatches(view, r.kept.toCompute(r.chosen[i]), r.earlier != nil && r.earlier[i].KeepsClusters())
		prepare(view, batches, &r.o)
		r.reuse(i, batches)
		project(batches, func(n int) { r.progress(done + n) })
		if err := r.listObjects(); err != nil {
			return nil, err
		}
		c.keep(batches)
		batches = r.kept.merge(i, batches, r.chosen[i])
		first := len(r.out.Groups)
		r.addBatches(view, batches)
		r.addAmbient(view, first)
		r.out.Gaps = append(r.out.Gaps, batches[0].builder.SizeGaps(r.chosen[i])...)
		c.batches = append(c.batches, batches)
		done += len(r.chosen[i])
	}
	r.finish(r.mesh)
	c.excluded = r.excluded
	return c, r.listObjects()
}

// objectsFormat is the last snapshot format that changed what is read from a manifest.
const objectsFormat = snapshot.CurrentMasksFormat
