package proxyconfig_test

import (
	"slices"
	"testing"

	networking "istio.io/api/networking/v1beta1"
	istiotype "istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The precedence is that of EffectiveProxyConfig in Istio's pilot/pkg/model/proxy_config.go.
func TestInjected(t *testing.T) {
	web := map[string]string{"app": "web"}
	resource := func(namespace string, selector *istiotype.WorkloadSelector, variables map[string]string) *proxyconfig.Resource {
		spec := &networking.ProxyConfig{Selector: selector, EnvironmentVariables: variables}
		return &proxyconfig.Resource{Meta: snapshot.Meta{Namespace: namespace}, Spec: spec}
	}
	const defaults = `{"extraStatTags":["a"],"proxyMetadata":{"A":"mesh","B":"mesh"}}`
	sources := proxyconfig.Sources{Defaults: proxyconfig.Parse(defaults), RootNamespace: "root", Resources: []*proxyconfig.Resource{
		resource("shop", &istiotype.WorkloadSelector{MatchLabels: web}, map[string]string{"E": "selected"}),
		resource("shop", nil, map[string]string{"C": "shop", "D": "shop"}),
		resource("shop", nil, map[string]string{"A": "newer"}),
		resource("root", nil, map[string]string{"B": "root", "C": "root"}),
		resource("root", &istiotype.WorkloadSelector{MatchLabels: web}, map[string]string{"A": "other namespace"}),
	}}
	got := proxyconfig.Encode(sources.For("shop", web).Injected("{extraStatTags: [], proxyMetadata: {D: pod, E: pod}}"))
	const want = `{"extraStatTags":["a"],"proxyMetadata":{"A":"mesh","B":"root","C":"shop","D":"pod","E":"selected"}}`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := proxyconfig.Encode(sources.Defaults); got != defaults {
		t.Errorf("the defaults changed to %s", got)
	}
}

func environment(config string) []snapshot.EnvVar {
	return []snapshot.EnvVar{{Name: proxyconfig.Variable, Value: config}}
}

func TestDifferences(t *testing.T) {
	var comparer proxyconfig.Comparer
	for configs, want := range map[[2]string][]string{
		{"drainDuration: 1m", `{"drain_duration": "60s"}`}:             nil,
		{"{drainDuration: 45s, unknown: 1, proxyMetadata: {}}", ""}:    nil,
		{"concurrency: 0", "drainDuration: 1s"}:                        {"concurrency", "drainDuration"},
		{"proxyMetadata: {A: a, B: b}", "proxyMetadata: {B: b, C: c}"}: {"A", "C"},
	} {
		if got := comparer.Differences(environment(configs[0]), environment(configs[1])); !slices.Equal(got, want) {
			t.Errorf("%q differ in %q, want %q", configs, got, want)
		}
	}
}

func TestVariableOverridesProxyMetadata(t *testing.T) {
	var comparer proxyconfig.Comparer
	withVariable := func(config, value string) []snapshot.EnvVar {
		return append(environment(config), snapshot.EnvVar{Name: "ISTIO_META_A", Value: value})
	}
	injected := withVariable("proxyMetadata: {ISTIO_META_A: a}", "a")
	for value, want := range map[string][]string{"a": nil, "b": {"ISTIO_META_A"}, "": {"ISTIO_META_A"}} {
		if got := comparer.Differences(withVariable("", value), injected); !slices.Equal(got, want) {
			t.Errorf("with the value %q, the differences are %q, want %q", value, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("{drainDuration: 1m, proxyMetadata: {A: b}, tracing: {sampling: 1.5}, proxyHeaders: {server: {}}}")
	f.Add("concurrency: many")
	f.Fuzz(func(t *testing.T, text string) {
		var comparer proxyconfig.Comparer
		encoded := proxyconfig.Encode(proxyconfig.Parse(text))
		if names := comparer.Differences(environment(text), environment(encoded)); len(names) > 0 {
			t.Errorf("%s loses %q", encoded, names)
		}
	})
}
