package plugin_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// The expected values follow injectRequired in Istio's pkg/kube/inject/inject.go, with and without the annotation.
func TestInjectionByAnnotation(t *testing.T) {
	const optInInjector = "---\n{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, " +
		"metadata: {name: mesh, namespace: istio-system}, " +
		"spec: {profile: minimal, values: {global: {proxy: {autoInject: disabled}}}}}\n"
	template := func(value, label string) string {
		return "metadata: {name: job, namespace: shop, labels: {" + label + "}, annotations: {sidecar.istio.io/inject: '" + value + "'}}, " +
			"spec: {restartPolicy: Never, containers: [{name: app, image: app}]}"
	}
	kinds := map[string]func(string) string{
		"Pod": func(pod string) string { return "---\n{apiVersion: v1, kind: Pod, " + pod + "}\n" },
		"CronJob": func(pod string) string {
			return "---\n{apiVersion: batch/v1, kind: CronJob, metadata: {name: job, namespace: shop}, " +
				"spec: {schedule: '0 0 * * *', jobTemplate: {spec: {template: {" + pod + "}}}}}\n"
		},
	}
	injected, plain := meshtest.Namespaces("shop", "web"), meshtest.Namespace("shop")+meshtest.Namespaces("web")
	for name, c := range map[string]struct {
		mesh, pod string
		warns     bool
	}{
		"opts out":                     {injected, template("false", ""), true},
		"also has the label":           {injected, template("false", meshtest.NoSidecar), false},
		"namespace without injection":  {plain, template("false", ""), false},
		"selects a revision":           {plain, template("false", "istio.io/rev: default"), true},
		"opts in needlessly":           {injected, template("true", ""), false},
		"opts in":                      {injected + optInInjector, template("true", ""), true},
		"opts out of an idle injector": {injected + optInInjector, template("false", ""), false},
	} {
		for kind, manifest := range kinds {
			findings := linted(t, "-f", manifestFile(t, c.mesh+appWithService("web/web")+manifest(c.pod))).Findings
			findings = slices.DeleteFunc(findings, func(f result.Finding) bool { return f.Rule != "MA2036" })
			if c.warns != (len(findings) == 1) || len(findings) > 1 || c.warns && findings[0].Object.Kind != kind {
				t.Errorf("%s, %s: %+v", name, kind, findings)
			}
		}
	}
}
