package plugin_test

import (
	"strings"
	"testing"
)

func TestUnchangedIstiodVariablesBlockNothing(t *testing.T) {
	m := outageMesh{T: t}
	manifests := readText(t, oldInstallation+".yaml")
	scaled := strings.NewReplacer("replicas: 2", "replicas: 3")
	resized := strings.NewReplacer("memory: 2Gi", "memory: 3Gi")
	m.diff(manifests, scaled.Replace(manifests), passes, "")
	m.diff(manifests, resized.Replace(manifests), passes, "")
	m.expect(passes, "", "diff", oldInstallation+".snap", m.file(scaled.Replace(manifests)), "--fail-on", "lost")

	ignoresMore := strings.Replace(manifests, "wasmplugins.extensions.istio.io", "sidecars.networking.istio.io", 1)
	m.diff(manifests, ignoresMore, noVerdict, "Deployment istio-system/istiod")
	m.diff(manifests, resized.Replace(ignoresMore), noVerdict, "Deployment istio-system/istiod")
	m.diff(manifests, strings.Replace(ignoresMore, "pilot:1.31.0", "pilot:1.31.1", 1), noVerdict, "Deployment istio-system/istiod")
	m.expect(noVerdict, "", "diff", oldInstallation+".snap", m.file(ignoresMore), "--fail-on", "lost")

	// A new pod can read other values from the ConfigMap.
	indirect := strings.Replace(manifests, "        env:\n", "        envFrom: [{configMapRef: {name: flags}}]\n        env:\n", 1)
	m.diff(indirect, scaled.Replace(indirect), passes, "")
	m.diff(indirect, resized.Replace(indirect), noVerdict, "Deployment istio-system/istiod")
}
