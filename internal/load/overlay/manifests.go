package overlay

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/applied"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Merge is Apply for manifests that are not completed yet: it returns those of below and files as one input, and synthesizes nothing.
// The mesh is the snapshot of below. Of the options, only Delete and Revisions apply. The result shares no object with the arguments.
func Merge(below *load.Result, mesh *snapshot.Snapshot, files *load.Result, o Options) *load.Result {
	l := newLaying(mesh.Unmasked(), files, nil)
	l.revisions = cmp.Or(o.Revisions, l.revisions)
	for _, key := range KeysOf(files) {
		l.given[key] = true
	}
	dropped := sets.New(KeysOf(files)...).Insert(o.Delete...)
	l.remove(o.Delete)
	out := *files
	out.CustomResources = slices.Concat(below.CustomResources, files.CustomResources)
	if files == l.revisions.head {
		dropped.Insert(l.revisions.removed...)
		l.remove(slices.DeleteFunc(slices.Clone(l.revisions.removed), func(key snapshot.Key) bool { return !l.isExported(key) }))
		out.CustomResources = missingFrom(l.revisions.removedCustom, out.CustomResources)
	}
	rest := l.withoutReinstalled(*below)
	own := copyObjects(files.Objects)
	l.keepAutoscaledPods(below.Objects, own)
	l.inheritFromManifests(own)

	isDropped := func(key snapshot.Key) bool { return dropped.Has(key) || l.gone[key] || l.goneNamespaces[key.Namespace] }
	kept := slices.DeleteFunc(rest.Objects, func(object load.Object) bool { return isDropped(keyOf(object)) })
	out.Objects = append(copyObjects(kept), own...)
	out.Unmodelled = slices.DeleteFunc(slices.Clone(below.Unmodelled), func(m snapshot.Unmodelled) bool { return isDropped(m.Key()) })
	out.Unmodelled = append(out.Unmodelled, l.files.Unmodelled...)
	out.UnmodelledJSON = nil // only the complete command prints them
	out.AppConfigs = slices.DeleteFunc(slices.Concat(below.AppConfigs, files.AppConfigs), func(config snapshot.AppConfig) bool {
		return l.goneNamespaces[config.Object.Namespace]
	})
	out.SecretSources = l.secretSources()
	out.Releases = append(rest.Releases, files.Releases...)
	out.Gaps = append(rest.Gaps, files.Gaps...)
	out.Diagnostics = slices.Concat(below.Diagnostics, files.Diagnostics)
	out.Passed = slices.Concat(below.Passed, files.Passed)
	out.Elsewhere = slices.Concat(below.Elsewhere, files.Elsewhere)
	out.GatewayPatches = copyObjects(slices.Concat(below.GatewayPatches, files.GatewayPatches))
	out.Rendering = cmp.Or(files.Rendering, below.Rendering)
	if files.Rendering != nil && below.Rendering != nil {
		out.Rendering = new(*files.Rendering)
		out.Rendering.Include(below.Rendering)
		out.Rendering.Unanalyzed = slices.Concat(files.Rendering.Unanalyzed, load.UsedProviderResources(files.Rendering.ProviderResources, kept))
	}
	return &out
}

func copyObjects(objects []load.Object) []load.Object {
	copies := slices.Clone(objects)
	for i := range copies {
		copies[i].Obj = copies[i].Obj.DeepCopyObject()
	}
	return copies
}

// isExported reports whether the mesh has a resource as a cluster stored it, rather than as a manifest.
func (l *laying) isExported(key snapshot.Key) bool {
	m := l.find(key)
	return m != nil && (m.Created != 0 || m.Ownership != nil && m.Ownership.Recorded)
}

// inheritFromManifests gives objects what an apply would keep of the exported resources that they replace. They replace other
// manifests entirely, except for a Namespace, to which several repositories can add labels.
func (l *laying) inheritFromManifests(objects []load.Object) {
	hasAges := map[string]bool{} // by kind; a new resource is known to be the youngest only if all others have an age
	for _, t := range l.tables {
		for m := range t.All() {
			others, isSeen := hasAges[m.Kind]
			hasAges[m.Kind] = m.Created != 0 && (others || !isSeen)
		}
	}
	l.files.Objects = nil
	l.files.Unmodelled = slices.Clone(l.files.Unmodelled)
	for _, o := range objects {
		key := keyOf(o)
		before := l.find(key)
		namespace, isNamespace := o.Obj.(*corev1.Namespace)
		owned, isKnown := l.revisions.fields[key]
		switch {
		case l.isExported(key), before == nil && hasAges[key.Kind]:
			l.mergeForeign(o)
			l.files.Objects = append(l.files.Objects, o)
			if _, replicas := templateOf(o); before != nil && replicas != nil && key.Kind != "Job" {
				*replicas = cmp.Or(*replicas, new(int32(l.workload(key).Replicas)))
			}
		case isNamespace && isKnown && before != nil:
			namespace.Labels = owned.MergeMap(applied.Labels, namespace.Labels, before.Labels)
			namespace.Annotations = owned.MergeMap(applied.Annotations, namespace.Annotations, before.Annotations)
		}
	}
	if l.young > 1 || len(l.files.Objects) > 0 {
		l.inherit()
		l.services()
	}
}

// withoutReinstalled returns a copy of below without the Helm releases and Istio installations that the files declare again.
// An upgrade deletes the resources that they no longer generate.
func (l *laying) withoutReinstalled(below load.Result) load.Result {
	below.Objects, below.Gaps = slices.Clone(below.Objects), slices.Clone(below.Gaps)
	upgraded := sets.New[snapshot.Key]()
	for i := range l.files.Releases {
		if r := &l.files.Releases[i]; r.Object.Kind == "HelmRelease" && r.Rendered && !r.Partial {
			upgraded.Insert(inventory.KeyOf(r.Object))
		}
	}
	for _, o := range l.files.Objects {
		if o.DerivedFrom != nil && o.DerivedFrom.Name != "" {
			upgraded.Insert(inventory.KeyOf(*o.DerivedFrom))
		}
	}
	declared := slices.Concat(l.files.Releases, l.revisions.baseReleases)
	below.Releases = slices.DeleteFunc(slices.Clone(below.Releases), func(old release.Release) bool {
		isDeclared := slices.ContainsFunc(declared, func(r release.Release) bool { return r.Namespace == old.Namespace && r.Name == old.Name })
		if isDeclared {
			below.Gaps = slices.DeleteFunc(below.Gaps, old.IsReportedBy)
		}
		return isDeclared
	})
	below.Objects = slices.DeleteFunc(below.Objects, func(o load.Object) bool {
		installer := cmp.Or(o.DerivedFrom, o.ManagedBy)
		return installer != nil && upgraded.Has(inventory.KeyOf(*installer))
	})
	return below
}
