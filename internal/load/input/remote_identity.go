package input

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// checkClusterID warns if no version of a remote cluster has the ID that the user specified. That is an error if the mesh refers to
// the real ID, because the prediction would then be wrong.
func (o *Options) checkClusterID(name string, versions []*remoteVersion) error {
	var id string
	for _, v := range slices.Backward(versions) {
		if id = mesh.DeclaredCluster(v.mesh.Snapshot.In(name)); id == "" || id == name {
			return nil
		}
	}
	if id == "" {
		return nil
	}
	if id == mesh.LocalCluster(versions[0].mesh.Snapshot) {
		o.Notef("warning: remote cluster %s and the local cluster have the same cluster ID, %s. "+
			"Check that --remote points to the right cluster, and set a unique global.multiCluster.clusterName in each cluster.", name, id)
		return nil
	}
	for _, v := range versions {
		if ref, found := mesh.ReferenceToCluster(v.mesh.Snapshot, id); found {
			return misuse("the remote cluster that you named %s has the cluster ID %s, and %s %s/%s refers to that ID. "+
				"Use the ID as the name: --remote %[2]s=SOURCE",
				name, id, ref.Kind, ref.Namespace, ref.Name)
		}
	}
	o.Notef("warning: the remote cluster that you named %s has the cluster ID %s. Use the ID as the name: --remote %[2]s=SOURCE.", name, id)
	return nil
}

// primaryFor returns the control plane that injects a local cluster with the remote profile, and otherwise nil.
// The side is 1 for the head of a comparison.
func (o *Options) primaryFor(files *load.Result, side int) *load.Result {
	hasRemoteProfile := func(o load.Object) bool {
		m, ok := o.Obj.(metav1.Object)
		return ok && m.GetAnnotations()[snapshot.RoleAnnotation] == snapshot.RoleRemote
	}
	if o.remoteSets == nil || !slices.ContainsFunc(files.Objects, hasRemoteProfile) || slices.ContainsFunc(files.Objects, isIstiod) {
		return nil
	}
	return o.remoteSets()[side].primary()
}

// primary returns the control plane of the first remote cluster that has an istiod, or nil.
func (set remoteSet) primary() *load.Result {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		switch files := set[name]().files; {
		case files == nil:
		case files.Saved != nil && len(files.Saved.Snapshot.Istiods) > 0:
			return overlay.ControlPlane(files.Saved.Snapshot)
		case slices.ContainsFunc(files.Objects, isIstiod):
			return files
		}
	}
	return nil
}

// checkLocalID rejects a mesh whose local cluster has the ID of a remote cluster. That happens if the manifests of a remote cluster
// are applied to a snapshot of several clusters, because they always change the snapshot's local cluster.
func checkLocalID(snap *snapshot.Snapshot) error {
	if snap == nil || len(snap.Remotes) == 0 {
		return nil
	}
	ids := []string{mesh.LocalCluster(snap)}
	for i := range snap.Webhooks { // the remote profile
		ids = append(ids, snap.Webhooks[i].Annotations[snapshot.ClusterIDAnnotation])
	}
	for _, remote := range snap.Remotes {
		if slices.Contains(ids, remote.Name) {
			return misuse("these manifests are for cluster %s, but that ID belongs to a remote cluster in the snapshot. "+
				"Pass them with --remote %[1]s=PATH, or with diff --head-remote %[1]s=PATH to apply them only after the change", remote.Name)
		}
	}
	return nil
}
