package placeholder

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation"
)

// schedulingValues are values of Istio's charts that never affect routing, whatever they contain.
var schedulingValues = []string{
	"autoscaling", "tolerations", "affinity", "nodeSelector", "topologySpreadConstraints", "podDisruptionBudget",
	"priorityClassName", "imagePullPolicy", "imagePullSecrets", "terminationGracePeriodSeconds", "strategy", "minReadySeconds",
}

// FuzzHostsAndValues checks the parsers of host templates, of references to Gateways and Services, and of installers' files.
func FuzzHostsAndValues(f *testing.F) {
	f.Add("shop.var-domain.invalid", "*.example.com", "service: {type: NodePort}\nreplicaCount: 2\nresources: {}")
	f.Add("api-var-host.invalid", "*.var-zone.invalid", "releases:\n- {chart: istio/base}\n---\nreleases:\n- {chart: istio/istiod}")
	f.Add("shop.example.com", "var-a.invalid.var-b.invalid", "releases:\n- chart: istio/gateway\n{{ if .Values.a }}")
	f.Add("cart.shop.svc.cluster.local", "edge/public", "labels: {istio: ingressgateway}")
	f.Add("cart", "shop", "")
	f.Add("cart", "shop", "labels: {istio: ingressgateway}\ntolerations: []\nresources: {limits: {cpu: 1}}")
	f.Fuzz(func(t *testing.T, host, other, file string) {
		checkHostValues(t, host, other)
		checkReferences(t, host, other)
		values, isValid := comparedValues([]byte(file), true).(map[string]any)
		if hasGatewayValues("istio-gateway.yaml", []byte(file)) && !isValid {
			t.Error("an invalid file has gateway values")
		}
		for key, value := range values {
			if slices.Contains(schedulingValues, key) || key == "resources" && isRequestsAndLimits(value) {
				t.Errorf("the scheduling value %s was kept", key)
			}
		}
	})
}

// isRequestsAndLimits distinguishes a container's resources from the manifests that some charts accept under the same key.
func isRequestsAndLimits(value any) bool {
	fields, ok := value.(map[string]any)
	for key := range fields {
		ok = ok && (key == "requests" || key == "limits")
	}
	return ok && len(fields) > 0
}

func checkHostValues(t *testing.T, host, server string) {
	t.Helper()
	v := hostValues{}
	if got := v.expand(host); got != host {
		t.Errorf("without values, %q became %q", host, got)
	}
	if v.solve(host, server) && v.expand(host) != server {
		t.Errorf("the values %v turn %q into %q, want %q", v, host, v.expand(host), server)
	}
	v = hostValues{}
	v.match(host, []string{server})
	chosen := maps.Clone(v)
	v.match(server, []string{host})
	for name, value := range chosen {
		if v[name] != value || value == "" || strings.Contains(value, "*") {
			t.Errorf("%s was %q and then %q", name, value, v[name])
		}
	}
}

func checkReferences(t *testing.T, name, namespace string) {
	t.Helper()
	x := &index{}
	x.control.domain = "cluster.local"
	if host := x.qualifiedHost("shop", name); host != "" && x.qualifiedHost("edge", host) != host {
		t.Errorf("%q is qualified as %q, which depends on the namespace", name, host)
	}
	if len(validation.IsDNS1123Label(name))+len(validation.IsDNS1123Label(namespace)) > 0 {
		return
	}
	host := name + "." + namespace + ".svc.cluster.local"
	if key, ok := x.serviceOf("edge", host); !ok || key != serviceKey(namespace, name) {
		t.Errorf("%q refers to %v, %t", host, key, ok)
	}
	for _, reference := range []string{host, namespace + "/" + name} {
		if key := gatewayKey("edge", reference); key.Namespace != namespace || key.Name != name {
			t.Errorf("%q refers to %v", reference, key)
		}
	}
}
