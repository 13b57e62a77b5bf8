package suggest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func (r *Report) migrationOptions(o Options) migration.Options {
	return migration.Options{Traffic: o.Traffic, Dependencies: r.dependencies, Namespace: o.Namespace, Manifests: o.Manifests}
}

// EstimateAmbient adds what ambient mode would save, if the mesh has sidecars.
func (r *Report) EstimateAmbient(ctx context.Context, o Options) (err error) {
	if hasSidecars(r.current.Audit.Proxies) {
		r.Ambient, err = migration.Estimate(ctx, r.current, r.migrationOptions(o))
	}
	return err
}

func hasSidecars(proxies []result.Proxy) bool {
	return slices.ContainsFunc(proxies, func(p result.Proxy) bool { return p.Kind == result.Sidecar })
}

// RunAmbient plans a verified migration to ambient mode, and compares its saving with that of Sidecars, which it does not propose.
// It also accepts a mesh that has no sidecars left. The repository can be nil.
func RunAmbient(ctx context.Context, snap *snapshot.Snapshot, o Options, repository *delivery.Repository) (*Report, error) {
	r, err := allSidecars(ctx, snap, o)
	if err != nil {
		return nil, err
	}
	options := r.migrationOptions(o)
	options.Force = o.Force
	options.Repository = repository
	options.Progress = o.counter("verifying the migration", "steps")
	r.Ambient, err = migration.Run(ctx, r.current, options)
	if err != nil {
		return nil, err
	}
	switch {
	case len(r.Ambient.Namespaces) > 0:
	case o.Namespace != "":
		return nil, fmt.Errorf("namespace %s has no workloads with a sidecar or in ambient mode", o.Namespace)
	default:
		return nil, errors.New("the input has no workloads with a sidecar or in ambient mode. Add their Namespaces, or specify --inject")
	}
	saved := map[string]int64{}
	for i := range r.Proposals {
		saved[r.Proposals[i].Object.Namespace] += r.Proposals[i].Saving.ProxyMemory
	}
	for i := range r.Ambient.Namespaces {
		r.Ambient.Namespaces[i].SavedBySidecars = saved[r.Ambient.Namespaces[i].Name]
	}
	r.Proposals = []Proposal{}
	r.Selected = Total{}
	r.WatchQuery = ""
	return r, nil
}

// allSidecars measures every Sidecar, as the alternative to ambient mode.
func allSidecars(ctx context.Context, snap *snapshot.Snapshot, o Options) (*Report, error) {
	if hasSidecars(audit.Proxies(snap, audit.Selection{Namespace: o.Namespace})) {
		o.SidecarsOnly, o.onlyMeasures = true, true
		return Run(ctx, snap, o)
	}
	current, err := audit.Compute(snap, o.auditOptions())
	if err != nil {
		return nil, err
	}
	return newInvocation(ctx, newBaseline(current, current.Mesh().Clusters[0], o.Traffic), o).report, nil
}
