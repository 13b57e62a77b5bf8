package migration

import (
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func seedJob(label, container string) string {
	return document("batch/v1", "Job", "shop/seed", "spec: {template: {metadata: {labels: {app: seed, "+label+"}}, "+
		"spec: {serviceAccountName: seed, restartPolicy: Never, containers: [{name: app, image: app}, "+container+"]}}}")
}

func patchesJob(plan *Plan) bool {
	return slices.ContainsFunc(plan.Steps, func(s Step) bool {
		return slices.ContainsFunc(s.Patch, func(p Patch) bool { return p.Kind == "Job" })
	})
}

func TestNoStepEditsAnImmutableJob(t *testing.T) {
	for name, c := range map[string]struct{ job, edit string }{
		"opts out":            {seedJob(podInjectLabel+`: "false"`, ""), "istio.io/dataplane-mode=none"},
		"opts in":             {seedJob(podInjectLabel+`: "true"`, ""), "sidecar.istio.io/inject-"},
		"overrides the proxy": {seedJob("", "{name: istio-proxy, image: auto}"), "remove the istio-proxy container"},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, twoNamespaces+c.job)
			plan := m.plan(t, Options{})
			saysSo := func(risk string) bool {
				return strings.Contains(risk, "Job shop/seed") && strings.Contains(risk, c.edit)
			}
			if !plan.Namespaces[1].Planned || patchesJob(plan) || !slices.ContainsFunc(plan.Risks, saysSo) {
				t.Fatalf("the plan must omit the Job, and name the edit %q: %s", c.edit, toJSON(plan))
			}
			if again := m.after(t, plan.Steps...).plan(t, Options{}); len(again.Steps) > 0 {
				t.Errorf("the plan must end: %s", toJSON(again))
			}
		})
	}
}

func TestJobThatKeepsItsSidecarLosesAccess(t *testing.T) {
	m := parse(t, twoNamespaces+seedJob(podInjectLabel+`: "true"`, "")+authorize("shop/cart", "ALLOW", getFrom("shop/seed")))
	if shop := m.plan(t, Options{}).Namespaces[1]; shop.State != NeedsDecision || !strings.Contains(shop.Reasons[0].Remedy, "immutable") {
		t.Errorf("the Job bypasses the waypoint: %s", toJSON(shop))
	}
}

func TestRecreatedJobsAreEdited(t *testing.T) {
	m := parse(t, twoNamespaces+seedJob(podInjectLabel+`: "false"`, ""))
	for annotation, want := range map[string]bool{
		"helm.sh/hook:pre-upgrade":                                true,
		"argocd.argoproj.io/hook:PreSync":                         true,
		"argocd.argoproj.io/sync-options:Force=true,Replace=true": true,
		"argocd.argoproj.io/sync-options:Replace=true":            false,
		"kustomize.toolkit.fluxcd.io/force:Enabled":               true,
	} {
		key, value, _ := strings.Cut(annotation, ":")
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "seed", Annotations: map[string]string{key: value}}}
		if got := patchesJob(m.plan(t, Options{Manifests: []runtime.Object{job}})); got != want {
			t.Errorf("%s: the Job is edited: %t", annotation, got)
		}
	}
}
