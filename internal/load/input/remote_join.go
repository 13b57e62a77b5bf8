package input

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// remoteVersion is a remote cluster that is being added to one side of a comparison, or to a single mesh.
type remoteVersion struct {
	mesh    *Mesh
	files   *load.Result
	options complete.Options
}

// join adds the remote clusters to one mesh, or to the base and the head.
func (o *Options) join(ctx context.Context, meshes ...*Mesh) error {
	sets, all := o.remoteSets(), remoteSet{}
	for _, set := range sets {
		maps.Copy(all, set)
	}
	ranges := addressRanges{}
	for _, m := range meshes {
		if err := checkLocalID(m.Snapshot); err != nil {
			return err
		}
		if m.Snapshot != nil && m.Snapshot.Remotes == nil && len(all) > 0 {
			m.Snapshot.Remotes = []snapshot.Remote{} // not nil: this side is known to have no other cluster
		}
		if m.Snapshot != nil && len(all)+len(m.Snapshot.Remotes) > 0 {
			for name, cluster := range m.Snapshot.Clusters() {
				ranges.reserve(name, cluster)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		var versions []*remoteVersion
		for i, m := range meshes {
			if sets[i][name] == nil || m.Snapshot == nil { // a saved report already contains its clusters
				continue
			}
			v, err := o.versionOf(name, sets[i][name](), m)
			if err != nil {
				return err
			}
			if v != nil {
				v.options.ControlPlane = servingControlPlane(v, sets[i])
				versions = append(versions, v)
			}
		}
		if err := o.addRemote(ctx, name, versions, meshes, ranges); err != nil {
			return err
		}
		if err := o.checkClusterID(name, versions); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(meshes, func(m *Mesh) bool { return m.Snapshot != nil && len(m.Snapshot.Remotes) > 0 }) {
		for _, m := range meshes {
			if m.Snapshot != nil {
				assumeGatewayAddresses(m.Snapshot)
			}
		}
	}
	return ctx.Err()
}

// versionOf prepares a remote cluster for a mesh. It returns nil, and records any error as a gap, if there is nothing to add.
func (o *Options) versionOf(name string, r *remoteReading, m *Mesh) (*remoteVersion, error) {
	var misused *Misuse
	ref := result.Ref{Kind: snapshot.ClusterKind, Name: name}
	m.Snapshot.Gaps = slices.DeleteFunc(slices.Clone(m.Snapshot.Gaps), func(g result.Gap) bool { return g.Object == ref })
	switch {
	case name == mesh.LocalCluster(m.Snapshot):
		return nil, misuse("remote cluster %s has the same ID as the local cluster. "+
			"Check that the local input contains only one cluster, and that NAME in NAME=SOURCE is the remote cluster's ID", name)
	case errors.As(r.err, &misused):
		return nil, r.err
	case r.err != nil:
		m.Snapshot.Gaps = append(m.Snapshot.Gaps, result.Gap{Kind: result.Unread, All: true, Object: ref,
			Text: fmt.Sprintf("cannot read this remote cluster: %v", r.err)})
		return nil, nil //nolint:nilerr // the gap reports the error
	case r.files == nil:
		o.Notef("note: remote cluster %[1]s has no manifests in %[2]s. The analysis of %[2]s omits this cluster", name, m.Label)
		return nil, nil
	}
	o.Loaded(r.files)
	files := *r.files // completion modifies the objects, and both sides can have the same source
	files.Objects, files.Gaps, files.Diagnostics = slices.Clone(files.Objects), slices.Clone(files.Gaps), slices.Clone(files.Diagnostics)
	for i := 0; len(o.remoteSets()) > 1 && i < len(files.Objects); i++ {
		files.Objects[i].Obj = files.Objects[i].Obj.DeepCopyObject()
	}
	v := &remoteVersion{mesh: m, files: &files}
	v.options.Overrides = snapshot.Overrides{Env: map[string]string{"CLUSTER_ID": name}}.On(m.Snapshot.Overrides)
	return v, nil
}

// servingControlPlane returns the control plane that injects the proxies of a remote cluster, or nil if that is the cluster's own.
func servingControlPlane(v *remoteVersion, set remoteSet) *load.Result {
	if slices.ContainsFunc(v.files.Objects, isIstiod) {
		return nil
	}
	if local := v.mesh.Snapshot; local.Membership().Role == snapshot.RoleRemote && set.primary() != nil {
		return set.primary()
	}
	return overlay.ControlPlane(v.mesh.Snapshot)
}

func isIstiod(o load.Object) bool {
	d, ok := o.Obj.(*appsv1.Deployment)
	return ok && snapshot.DiscoveryContainer(d) != nil
}

// addRemote turns the versions of one cluster into snapshots, and adds each to its mesh.
func (o *Options) addRemote(ctx context.Context, name string, versions []*remoteVersion, meshes []*Mesh, ranges addressRanges) error {
	var manifests []*remoteVersion
	move := relocation{cluster: name, slot: ranges.choose(name), real: map[string]bool{}}
	for _, v := range versions {
		if move.keepDeclared(v.files); v.files.Saved == nil {
			manifests = append(manifests, v)
		} else {
			v.attach(name, move.apply(onSnapshot(v.files, v.options.Overrides, complete.Injection{}).Snapshot))
		}
	}
	stored, others := complete.NewAssigned(), otherClusters(name, o.remoteSets()...)
	for _, m := range meshes {
		if m.Snapshot != nil {
			move.keepClusterIPs(m.Snapshot.In(name), stored)
			others = append(others, &load.Result{Saved: &saved.Mesh{Snapshot: m.Snapshot}})
		}
	}
	if err := o.completeRemote(ctx, name, manifests, stored, others); err != nil {
		return err
	}
	var snapshots []*snapshot.Snapshot
	for _, v := range manifests {
		snapshots = append(snapshots, move.apply(v.files.Snapshot()))
	}
	if len(manifests) == 2 {
		change := &render.Change{Base: manifests[0].files.Rendering, Head: manifests[1].files.Rendering, SeesRemovals: true}
		bindUnread(snapshots[1], manifests[1].files.Releases, manifests[1].mesh.tree)
		gaps, _ := hiddenChanges(change, snapshots[0], snapshots[1])
		snapshots[1].Gaps = slices.Concat(snapshots[1].Gaps, gaps)
		head := manifests[1].mesh
		head.replacements = slices.Concat(head.replacements, change.Replacements(snapshots[1].Gaps))
	}
	for i, v := range manifests {
		v.attach(name, snapshots[i])
	}
	if len(meshes) == 2 && meshes[0].Snapshot != nil && len(manifests) > 0 && manifests[len(manifests)-1].mesh == meshes[1] {
		base, head := meshes[0].Snapshot.In(name), meshes[1].Snapshot.In(name)
		overlay.Date(head, base)
		head.Gaps = append(head.Gaps, placeholder.InjectorGaps(base, head)...)
	}
	for i := 0; len(manifests) == 1 && len(meshes) == 2 && i < 2; i++ {
		if m, other := meshes[i], meshes[1-i]; m == manifests[0].mesh && other.Snapshot != nil {
			cluster := &Mesh{Snapshot: m.Snapshot.In(name)}
			cluster.dropUnmatchedCronJobPods(&Mesh{Snapshot: other.Snapshot.In(name)})
			cluster.Snapshot.MarkRemote(name)
			m.Snapshot = m.Snapshot.WithCluster(name, cluster.Snapshot)
		}
	}
	for _, v := range versions {
		ranges.reserve(name, v.mesh.Snapshot.In(name))
	}
	return nil
}

// completeRemote synthesizes what the manifests of a cluster omit, in the same way as for the local cluster.
func (o *Options) completeRemote(
	ctx context.Context, name string, versions []*remoteVersion, stored *complete.Assigned, others []*load.Result,
) error {
	var readings [][]*reading
	var inputs []placeholder.Input
	for _, v := range versions {
		in, err := o.wholeMesh(ctx, v.files, v.options.Overrides)
		if err != nil {
			return fmt.Errorf("remote cluster %s: %w", name, err)
		}
		in.OtherClusters = others
		readings, inputs = append(readings, []*reading{{files: v.files}}), append(inputs, in)
	}
	named := *o
	named.Notef = func(format string, args ...any) { o.Notef("%s [cluster %s]", fmt.Sprintf(format, args...), name) }
	inject, _ := named.injection(readings...) // the namespaces of --inject were checked with the local cluster
	for _, v := range versions {
		if primary := v.options.ControlPlane; primary != nil && len(o.Inject) == 0 && install.Ambient(primary) {
			inject = complete.Injection{} // only labels request sidecars in an ambient mesh
		}
		v.options.Inject, v.options.Assigned = inject, stored
	}
	switch len(versions) {
	case 1:
		placeholder.Add(inputs[0])
		complete.Apply(versions[0].files, versions[0].options)
	case 2:
		pairRevisions(versions[0].files, versions[1].files, func(string) bool { return false })
		placeholder.AddToPair(inputs[0], inputs[1])
		complete.Pair(versions[0].files, versions[1].files, versions[0].options, versions[1].options)
	}
	return nil
}

// attach adds the finished cluster to the mesh, and names the cluster in its objects, gaps and diagnostics.
func (v *remoteVersion) attach(name string, snap *snapshot.Snapshot) {
	snap.MarkRemote(name)
	snap.Overrides, snap.Gaps = snapshot.Overrides{}, slices.Clone(snap.Gaps)
	for i := range snap.Gaps {
		g := &snap.Gaps[i]
		if g.Object.Name == "" {
			message := effect.MessageOf(*g)
			message.Problem = "cluster " + name + ": " + message.Problem
			*g = message.Describe(*g)
		}
		if !g.Object.IsZero() {
			g.Object.Cluster = name
		}
	}
	marked := func(diagnostics []result.Diagnostic) []result.Diagnostic {
		for i := range diagnostics {
			if object := &diagnostics[i].Object; !object.IsZero() {
				object.Cluster = name
			}
		}
		return diagnostics
	}
	m := v.mesh
	m.Snapshot = m.Snapshot.WithCluster(name, snap)
	m.Diagnostics = slices.Concat(m.Diagnostics, marked(v.files.Diagnostics))
	m.Templates = slices.Concat(m.Templates, marked(v.files.Templates()))
}
