package complete_test

import (
	"strings"
	"testing"
)

// What ConfigMaps change of a managed Gateway's objects; where the API server would
// refuse the outcome, nothing, and that is said (GWA-32).
func TestOverlays(t *testing.T) {
	const gateway = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: gw, namespace: a}, spec: {gatewayClassName: istio,
  infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: params}}, listeners: [{name: http, port: 80, protocol: HTTP}]}}
`
	for _, c := range []struct{ data, kind, want, gap string }{
		{`{deployment: "spec: {replicas: 3}"}`, "Deployment", "replicas: 3", ""},
		{`{service: "spec: {ports: [{port: 80, name: web}]}"}`, "Service", "name: web", ""},
		{`{deployment: "a: b: c"}`, "Deployment", "name: istio-proxy",
			"data.deployment key cannot be applied to the resources that istiod generates for Gateway a/gw"},
		{`{deployment: "$patch: delete"}`, "Deployment", "name: istio-proxy", `metadata.name ""`},
		{`{deployment: "spec: null"}`, "Deployment", "name: istio-proxy", "spec.template.spec.containers is missing"},
		{`{service: "spec: {ports: null}"}`, "Service", "port: 80", "spec.ports is missing"},
		{`{service: "spec: {ports: [{port: -5}]}"}`, "Service", "port: 80", "-5 is not between 1 and 65535"},
	} {
		in := gateway + "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: params, namespace: a}, data: " + c.data + "}\n"
		has(t, document(t, completed(t, in), c.kind, "gw-istio"), c.want)
		if gaps := gapTexts(apply(t, in).Gaps); (c.gap == "") == strings.Contains(gaps, "cannot be applied to") ||
			!strings.Contains(gaps, c.gap) {
			t.Errorf("%s: want %q in\n%s", c.data, c.gap, gaps)
		}
	}
	dotted := strings.Replace(gateway, "name: gw,", "name: g.w,", 1)
	if read := apply(t, dotted); !strings.Contains(gapTexts(read.Gaps), "the API server rejects its generated Service") ||
		strings.Contains(completed(t, dotted), "g.w-istio") {
		t.Errorf("a Service that cannot be is made: %s", gapTexts(read.Gaps))
	}
	if gaps := gapTexts(apply(t, gateway).Gaps); !strings.Contains(gaps, "ConfigMap a/params") {
		t.Errorf("a missing ConfigMap is not told:\n%s", gaps)
	}
}
