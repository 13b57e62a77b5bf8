package conformance_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/anypb"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

// TestAssumedSidecars replaces each assumed sidecar with a real pod, and compares it with what istiod sends to that pod.
func TestAssumedSidecars(t *testing.T) {
	bin := buildJudge(t)
	const file = "testdata/without-workloads.yaml"
	var predicted struct {
		Proxies []struct{ Namespace, Name, AssumedFor string }
	}
	run(t, &predicted, "scope", "-f", file, "-o", "json")
	if len(predicted.Proxies) != 6 { // three namespaces, two selectors and any other namespace
		t.Fatalf("assumed sidecars: %+v", predicted.Proxies)
	}
	manifests := must(os.ReadFile(file))
	for _, p := range predicted.Proxies {
		_, selector, _ := strings.Cut(p.AssumedFor, " with labels ")
		manifests = fmt.Appendf(manifests,
			"---\napiVersion: v1\nkind: Pod\nmetadata: {namespace: %s, name: %s, labels: %s}\nspec: {containers: [{name: app, image: app}]}\n",
			p.Namespace, p.Name, must(json.Marshal(must(labels.ConvertSelectorToLabelsMap(selector)))))
	}
	withPods := completed(t, tempFile(t, "pods.yaml", manifests))
	for _, p := range predicted.Proxies {
		name := p.Namespace + "/" + p.Name
		var got, want any
		run(t, &got, "scope", name, "-f", file, "-o", "envoy")
		err := json.Unmarshal(must(os.ReadFile(dump(t, bin, withPods, name))), &want)
		if err != nil {
			t.Fatal(err)
		}
		sent := xdsResources(want)
		if len(sent) == 0 {
			t.Fatalf("istiod %s sends nothing to %s", report.IstioRelease, name)
		}
		if diff := cmp.Diff(sent, xdsResources(got)); diff != "" {
			t.Errorf("%s (-istiod +predicted):\n%s", name, diff)
		}
	}
}

// xdsResources returns the listeners, route configurations, clusters and endpoints of a config dump, by type and name.
func xdsResources(node any) map[string]any {
	found := map[string]any{}
	children, _ := node.([]any)
	if object, isObject := node.(map[string]any); isObject {
		typeURL, _ := object["@type"].(string)
		if strings.HasPrefix(typeURL, "type.googleapis.com/envoy.config.") {
			resource := &anypb.Any{} // the dumps spell their field names differently
			must(resource, protojson.Unmarshal(must(json.Marshal(object)), resource))
			var normal map[string]any
			must(&normal, json.Unmarshal(must(protojson.Marshal(resource)), &normal))
			return map[string]any{fmt.Sprint(typeURL, normal["name"], normal["clusterName"]): normal}
		}
		children = slices.Collect(maps.Values(object))
	}
	for _, child := range children {
		maps.Copy(found, xdsResources(child))
	}
	return found
}
