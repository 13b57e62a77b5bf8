package plugin_test

import "testing"

// The keys come from the templates of Istio's chart istio-discovery.
func TestOnlyTrafficKeysOfIstiodValuesCount(t *testing.T) {
	const compatible = "compatibilityVersion: '1.30'\n"
	for _, test := range []struct {
		file, before, after string
		status              int
	}{
		{"istiod-alerts.yaml", "groups: [{name: a, interval: 10m}]", "groups: [{name: a, interval: 15m}]", passes},
		{"istiod-checks.yaml", "[a]", "[b]", passes},
		{"istiod-values.yaml", compatible + "autoscaleMin: 2", compatible + "autoscaleMin: 3", passes},
		{"istiod-values.yaml", compatible, compatible + "global: {logging: {level: 'default:debug'}}", passes},
		{"istiod-values.yaml", "", "autoscaleMin: 2", passes},
		{"istiod-values.yaml", "autoscaleMin: 2", "", passes},
		{"values.yaml", "pilot: {autoscaleMin: 2, tag: 1.30.1}", "pilot: {autoscaleMin: 3, tag: 1.30.1}", passes},
		{"istiod/values.yaml", "istiod: {autoscaleMin: 2}", "istiod: {autoscaleMin: 3}", passes},
		{"istiod-values.yaml", compatible + "autoscaleMin: 2", "autoscaleMin: 2", noVerdict},
		{"istiod-values.yaml", "autoscaleMin: 2", "autoscaleMin: 2\nglobal: {network: west}", noVerdict},
		{"istiod-values.yaml", "", "profile: ambient", noVerdict},
		{"istiod-values.yaml", "replicaCount: 1", "replicaCount: 0", noVerdict},
		{"values.yaml", "pilot: {autoscaleMin: 2, tag: 1.30.1}", "pilot: {autoscaleMin: 2, tag: 1.31.0}", noVerdict},
		{"istiod/values.yaml", "istiod: {autoscaleMin: 2}", "istiod: {meshConfig: {trustDomain: example.com}}", noVerdict},
	} {
		directory := func(values string) string {
			files := repository{"shop.yaml": istiodlessShop, test.file: values}
			return files.with(nil).write(t, t.TempDir())
		}
		status, stdout, stderr := run(t, "diff", directory(test.before), directory(test.after), "-R", "--fail-on", "lost")
		if status != test.status {
			t.Errorf("%+v: exit code %d\n%s%s", test, status, stdout, stderr)
		}
	}
}

const istiodlessShop = `{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio-injection: enabled}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}
`
