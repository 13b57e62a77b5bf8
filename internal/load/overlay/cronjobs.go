package overlay

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// RunCronJobs returns a copy of a mesh in which one synthesized pod replaces the pods of each given CronJob.
// The mesh must have these CronJobs, with their templates. A workload of a custom resource runs in the same way.
func RunCronJobs(base *snapshot.Snapshot, jobs map[snapshot.Key]bool, o Options) *snapshot.Snapshot {
	files, custom := &load.Result{}, map[snapshot.Key]string{}
	for _, w := range slices.Concat(base.Workloads, base.CustomWorkloads()) {
		if !jobs[w.Key()] {
			continue
		}
		if key := (snapshot.Key{Kind: "CronJob", Namespace: w.Namespace, Name: w.Name}); key != w.Key() {
			if custom[key] != "" || snapshot.Find(base.Workloads, key) != nil { // clients are identified by name
				continue
			}
			custom[key] = w.Kind
		}
		pod := restorePod(w.Template) // completion copies the template before it edits a pod
		if proxy := w.Template.Proxy; proxy != nil {
			c := containerOf(pod, "istio-proxy")
			c.Image, c.Args, c.Env = proxy.Image, proxy.Args, restoreEnv(proxy.Env)
		}
		job := &batchv1.CronJob{TypeMeta: typeOf("batch/v1", "CronJob"), ObjectMeta: objectMeta(&w.Meta)}
		job.Spec.JobTemplate.Spec.Template = corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}
		files.Objects = append(files.Objects, load.Object{Obj: job, Source: w.Source})
	}
	files.Objects = append(files.Objects, ControlPlane(&snapshot.Snapshot{ProxyConfigs: base.ProxyConfigs}).Objects...)
	without := *base // only a new CronJob gets a pod
	without.Workloads = slices.DeleteFunc(slices.Clone(base.Workloads), func(w snapshot.Workload) bool { return jobs[w.Key()] })
	l := newLaying(&without, files, o.Assigned)
	for _, obj := range files.Objects {
		l.context[obj.Obj] = true // only the pods are new
	}
	out := l.apply(files, o)
	out.Workloads = base.Workloads
	out.ProxyConfigs = base.ProxyConfigs
	for i := 0; len(custom) > 0 && i < len(out.Pods); i++ {
		key := inventory.WorkloadOf(&out.Pods[i])
		if custom[key] != "" && out.Pods[i].Assumed {
			out.Pods[i].Owner = snapshot.OwnerRef{Kind: custom[key], Name: key.Name}
		}
	}
	return out
}

// SameTemplate reports whether two workloads create pods that are equivalent for the mesh.
func SameTemplate(a, b *snapshot.Workload) bool { return sameTemplate(a.Template, b.Template) }
