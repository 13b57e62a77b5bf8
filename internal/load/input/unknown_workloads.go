package input

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// origin describes manifests as they were before completion added pods and injection labels.
type origin struct {
	releases  []release.Release
	custom    []snapshot.Key // see load.Result.CustomResources
	inject    []string       // the value of --inject
	injection placeholder.Injection
	labels    injectionLabels
	backends  placeholder.Backends // not in the snapshot, because they would enlarge its proxies
}

// originOf describes manifests that are not completed yet. It returns nil for the export of a cluster.
func (o *Options) originOf(files *load.Result) *origin {
	if placeholder.IsExport(files) {
		return nil
	}
	out := &origin{
		releases: files.Releases, custom: files.CustomResources, inject: o.Inject,
		labels: injectionLabelsOf(files), injection: placeholder.InjectAll,
	}
	switch {
	case slices.Equal(o.Inject, []string{injectAll}):
	case len(o.Inject) > 0:
		out.injection = placeholder.InjectNone
	case install.Ambient(files), complete.UsesAmbient(files):
		out.injection = placeholder.InjectWithSidecarResource
	case complete.SayingOf(files) == complete.Told:
		out.injection = placeholder.InjectUndeclared
	case placeholder.IsGatewayOnly(files):
		out.injection = placeholder.InjectWithSidecarResource
	}
	return out
}

func (m *Mesh) revision() placeholder.Revision {
	return placeholder.Revision{Snapshot: m.Snapshot, Releases: m.origin.releases}
}

// assumeSidecars adds the assumed sidecars to a mesh that is not compared with another one.
func (o *Options) assumeSidecars(m *Mesh) {
	if o.AssumeWorkloads && m.origin != nil {
		m.asRead = m.Snapshot
		m.Snapshot = placeholder.AddSidecars(m.revision(), m.origin.injection)
	}
}

// WithAssumedServers returns the mesh with the sidecars of Options.AssumeWorkloads, and with the servers that its resources name but
// whose Services or pods it lacks. Those servers enlarge real proxies too, so the result is not suitable for totals.
// If no workloads are assumed, as for a cluster, the result is Snapshot itself.
func (m *Mesh) WithAssumedServers() *snapshot.Snapshot {
	if m.origin == nil {
		return m.Snapshot
	}
	revision := m.revision()
	revision.Snapshot = placeholder.AddBackends(cmp.Or(m.asRead, m.Snapshot), m.origin.backends)
	return placeholder.AddSidecarsAndServers(revision, m.origin.injection)
}

// assumeWorkloads adds the assumed sidecars and servers to both sides. As for real workloads, the base decides on injection.
func (c *comparison) assumeWorkloads(base, head *Mesh) {
	if c.Idle != IdleInComparison {
		c.assumeSidecars(head)
		return
	}
	if base.origin == nil || head.origin == nil {
		return
	}
	mode := base.origin.injection
	if len(c.Inject) == 0 && base.origin.labels.gainsLabel(head.origin.labels) {
		mode = min(mode, placeholder.InjectUndeclared)
	}
	after := head.revision()
	after.Moves = c.revisions.Moves
	base.Snapshot, head.Snapshot = placeholder.AddWorkloads(base.revision(), after, mode, c.observed())
}
