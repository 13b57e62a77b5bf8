package migration

import (
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// findImmutableJobs marks the Jobs that no step may edit. The API server rejects any change to a Job's pod template,
// and a reconciler then fails to deploy the whole commit.
func (s *survey) findImmutableJobs() {
	recreated := map[snapshot.Key]bool{}
	for _, manifest := range s.Manifests {
		if job, isJob := manifest.(*batchv1.Job); isJob && isRecreated(job) {
			recreated[snapshot.Key{Kind: "Job", Namespace: job.Namespace, Name: job.Name}] = true
		}
	}
	for _, w := range s.workloads {
		w.isImmutable = w.Kind == "Job" && w.isPatchable() && !recreated[w.Key]
		if w.isImmutable && hasSidecar(w) {
			w.keepsSidecar = w.overridesProxy() || len(labelEdits(w.spec().Labels, s.ambientLabels(w))) > 0
		}
	}
}

// isRecreated reports whether Helm, Argo CD or Flux replaces a Job instead of patching it.
func isRecreated(job *batchv1.Job) bool {
	const fluxForce = "kustomize.toolkit.fluxcd.io/force"
	options := strings.Split(strings.ReplaceAll(job.Annotations["argocd.argoproj.io/sync-options"], " ", ""), ",")
	isHook := job.Annotations["helm.sh/hook"] != "" || job.Annotations["argocd.argoproj.io/hook"] != ""
	isForcedByArgo := slices.Contains(options, "Force=true") && slices.Contains(options, "Replace=true")
	isForcedByFlux := strings.EqualFold(job.Annotations[fluxForce], "enabled") || strings.EqualFold(job.Labels[fluxForce], "enabled")
	return isHook || isForcedByArgo || isForcedByFlux
}

// immutableJobRisks describes the edits that the steps omit.
func (d *draft) immutableJobRisks() (risks []string) {
	for _, w := range filter(d.workloads, func(w *workload) bool { return w.isImmutable && d.moving[w.Namespace] }) {
		effect := "If it runs after its namespace is labeled, it joins ambient mode. diff reports any access that it would gain or lose. " +
			"To keep it out"
		wanted := d.plannedLabels[w]
		if w.keepsSidecar {
			effect = "It keeps requesting a sidecar. Before it runs again"
			wanted = d.ambientLabels(w)
		}
		if change := describeEdit(labelEdits(w.spec().Labels, wanted), w.keepsSidecar && w.overridesProxy()); change != "" {
			risks = append(risks, "The steps omit Job "+w.String()+", because its pod template is immutable. "+effect+", give it a new name and "+
				change+".")
		}
	}
	return risks
}
