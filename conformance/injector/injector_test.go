// Package injector_test compares the plugin's rules for pod annotations with those of Istio's sidecar injector.
package injector_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"istio.io/istio/pkg/kube/inject"
	"k8s.io/apimachinery/pkg/api/resource"
)

const plugin = "../../bin/kubectl-mesh_audit"

// values are each tried for every annotation that the injector validates.
var values = []string{
	"", " ", "*", " *", "*,80", "0", "80", " 80", "80,443", "80, 443", "80,", ",", "80 443", "80-90", "65535", "65536", "-1", "+1", "0x10",
	"4294967295", "4294967296", "1.5", "true", "True", "yes", "REDIRECT", "TPROXY", "NONE", "redirect",
	"10.0.0.0/8", "10.0.0.1", "10.0.0.1/33", "10.0.0.1/8", "10.0.0.0/8,fd00::/8", "10.0.0.0/8, 11.0.0.0/8", "10.0.0.0/8,", "010.0.0.0/8",
	"100m", "128Mi", "128MB", "1e3", "1\n", "eth0", "eth0, net_1.2", "0eth", "abcdefghijklmno", "abcdefghijklmnop", "eth0;id",
	"concurrency: 2", "concurrency: two", "{unknownField: 1}", "holdApplicationUntilProxyStarts: true", "drainDuration: 1500ms",
	"terminationDrainDuration: 30", "statusPort: 70000", "discoveryAddress: istiod", "proxyMetadata: {A: b}", "proxyMetadata: [a]", "a: [",
	"tracing: {zipkin: {address: zipkin}}", "tracing: {sampling: 50}",
}

func TestAnnotations(t *testing.T) {
	if _, err := os.Stat(plugin); err != nil {
		t.Skip("the plugin is not built; run make build")
	}
	type object = map[string]any
	items := []object{{
		"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": "shop", "labels": object{"istio-injection": "enabled"}},
	}}
	cases := map[string][2]string{}
	for _, annotation := range slices.Sorted(maps.Keys(inject.AnnotationValidation)) {
		for _, value := range values {
			name := fmt.Sprint("pod-", len(cases))
			cases[name] = [2]string{annotation, value}
			items = append(items, object{
				"apiVersion": "v1", "kind": "Pod",
				"metadata": object{"namespace": "shop", "name": name, "annotations": object{annotation: value}},
				"spec":     object{"containers": []object{{"name": "app", "image": "app"}}},
			})
		}
	}
	// Pods that accompany a Deployment are not taken for running ones.
	items = append(items, object{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": object{"namespace": "shop", "name": "web"},
		"spec": object{"selector": object{"matchLabels": object{"app": "web"}}, "template": object{
			"metadata": object{"labels": object{"app": "web"}}, "spec": object{"containers": []object{{"name": "app", "image": "app"}}},
		}}})
	rejected := rejectedPods(t, object{"apiVersion": "v1", "kind": "List", "items": items})
	for name, c := range cases {
		if err := admit(c[0], c[1]); (err != nil) != rejected[name] {
			t.Errorf("%s: %q: admission returns %v, but the plugin reports a rejection: %t", c[0], c[1], err, rejected[name])
		}
	}
	t.Logf("%d values, of which %d are rejected", len(cases), len(rejected))
}

// admit applies the injector's validation, and then the API server's rule that a request or limit must not be negative.
func admit(annotation, value string) error {
	if err := inject.AnnotationValidation[annotation](value); err != nil {
		return err
	}
	setsResources := strings.Contains(annotation, "/proxyCPU") || strings.Contains(annotation, "/proxyMemory")
	if quantity, err := resource.ParseQuantity(value); setsResources && err == nil && quantity.Sign() < 0 {
		return errors.New("must be greater than or equal to 0")
	}
	return nil
}

func rejectedPods(t *testing.T, list any) map[string]bool {
	t.Helper()
	input, err := json.Marshal(list)
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	command := exec.CommandContext(t.Context(), plugin, "lint", "-f", "-", "--istio-version", "1.31.0", "-o", "json")
	command.Stdin, command.Stderr = bytes.NewReader(input), &stderr
	out, exit := command.Output()
	var report struct {
		Findings []struct {
			Rule   string
			Object struct{ Name string }
		}
	}
	if err := json.Unmarshal(out, &report); err != nil {
		t.Fatalf("%v, %v: %s", err, exit, &stderr)
	}
	rejected := map[string]bool{}
	for _, f := range report.Findings {
		if f.Rule == "MA1080" {
			rejected[f.Object.Name] = true
		}
	}
	return rejected
}
