package overlay

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/applied"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Revisions is what two revisions of the same manifests reveal beyond the mesh that they are applied to.
type Revisions struct {
	head   *load.Result
	fields map[snapshot.Key]applied.Fields // set by either revision
	edited map[snapshot.Key]bool           // Jobs that run again, and generated resources that differ; see delivery.identity

	// The resources that only the base has. Custom resources are separate, because their kinds can have the names of others.
	removed, removedCustom []snapshot.Key
	baseSecretSources      []snapshot.SecretSource
	baseReleases           []release.Release

	headTemplates map[snapshot.Key]int64 // their digests before Apply merges the cluster's fields into them

	restarted map[snapshot.Key]bool // the workloads whose restartedAt annotation differs

	// The replica counts and the autoscalers of the base.
	replicas    map[snapshot.Key]*int32
	autoscalers autoscalers
}

// CompareRevisions returns the Options.Revisions for applying either base or head. Call it before Apply modifies them.
func CompareRevisions(base, head *load.Result, overrides snapshot.Overrides) *Revisions {
	r := &Revisions{head: head, fields: map[snapshot.Key]applied.Fields{}, edited: map[snapshot.Key]bool{}}
	for _, o := range slices.Concat(base.Objects, head.Objects) {
		r.fields[keyOf(o)] = applied.Union(r.fields[keyOf(o)], applied.InManifest(o.Obj))
	}
	r.removed = missingFrom(KeysOf(head), KeysOf(base))
	r.removedCustom = missingFrom(head.CustomResources, base.CustomResources)
	r.baseSecretSources = base.SecretSources
	r.baseReleases = base.Releases
	r.headTemplates = Written(head)
	r.restarted = restartedWorkloads(base, head)
	r.replicas = writtenReplicas(base)
	r.autoscalers = autoscalersIn(base.Objects)
	r.markRepeatedJobs(Written(base))
	after := generatedBy(head, overrides)
	for key, old := range generatedBy(base, overrides) {
		switch {
		case after[key] != nil:
			r.edited[key] = !isRoute(key) && !equality.Semantic.DeepEqual(old, after[key])
		case r.fields[key] == nil:
			r.removed = append(r.removed, key)
		}
	}
	return r
}

func restartedWorkloads(base, head *load.Result) map[snapshot.Key]bool {
	earlier, restarted := map[snapshot.Key]string{}, map[snapshot.Key]bool{}
	for _, o := range base.Objects {
		if template, _ := templateOf(o); template != nil {
			earlier[keyOf(o)] = template.Annotations[snapshot.RestartedAtAnnotation]
		}
	}
	for _, o := range head.Objects {
		if template, _ := templateOf(o); template != nil {
			restarted[keyOf(o)] = earlier[keyOf(o)] != template.Annotations[snapshot.RestartedAtAnnotation]
		}
	}
	return restarted
}

func writtenReplicas(files *load.Result) map[snapshot.Key]*int32 {
	counts := map[snapshot.Key]*int32{}
	for _, o := range files.Objects {
		if _, replicas := templateOf(o); replicas != nil && *replicas != nil {
			counts[keyOf(o)] = new(**replicas)
		}
	}
	return counts
}

// baseReplicas returns the number of pods that the base revision gives a workload with some running pods.
func (r *Revisions) baseReplicas(workload snapshot.Key, running int) int {
	return scaling{after: r.autoscalers}.podCount(workload, r.replicas[workload], running)
}

// markRepeatedJobs finds the Jobs that a deployment creates again: hooks, and those with another template.
func (r *Revisions) markRepeatedJobs(before map[snapshot.Key]int64) {
	for _, o := range r.head.Objects {
		if job, ok := o.Obj.(*batchv1.Job); ok {
			r.edited[keyOf(o)] = snapshot.IsHook(job.Annotations) || before[keyOf(o)] != snapshot.WrittenIn(&job.Spec.Template)
		}
	}
}

// generatedBy returns the resources that controllers create for the manifests.
func generatedBy(files *load.Result, overrides snapshot.Overrides) map[snapshot.Key]runtime.Object {
	objects := map[snapshot.Key]runtime.Object{}
	for _, o := range complete.Generated(files, overrides) {
		if key := keyOf(o); key.Kind != "ReplicaSet" {
			objects[key] = o.Obj
		}
	}
	for _, d := range deliveriesIn(files) {
		for _, o := range d.generate() {
			objects[d.identity(o)] = o.Obj
		}
	}
	return objects
}

// missingFrom returns the keys that are not in a list.
func missingFrom(list, keys []snapshot.Key) []snapshot.Key {
	present := map[snapshot.Key]bool{}
	for _, key := range list {
		present[key] = true
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key snapshot.Key) bool { return present[key] })
}
