package report

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestEnvoyNamesOmitSynthesizedAddresses(t *testing.T) {
	d := &result.Diff{Inputs: []result.Input{{Fields: []result.FieldChange{{After: "10.97.0.9"}}}}}
	d.Head.Mesh.Assumed = 1
	for name, want := range map[string]string{
		"10.97.0.4_80": "SERVICE-IP_80", "10.244.0.7_80": "POD-IP_80", "241.1.2.3_80": "POD-IP_80",
		"10.244.1.0/24": "10.244.1.0/24", "10.97.0.9_80": "10.97.0.9_80", "203.0.113.7_80": "203.0.113.7_80",
	} {
		shown := viewOf(d).shownChange(&result.Change{Resource: name, Part: &name})
		if shown.Resource != want || *shown.Part != want {
			t.Errorf("%s is shown as %s and %s, want %s", name, shown.Resource, *shown.Part, want)
		}
	}
}

func TestFilterNamesItsResource(t *testing.T) {
	for filter, want := range map[string]string{
		"extensions.istio.io/trafficextension/edge.waf~istio-translated-wasmplugin": "WasmPlugin edge/waf",
		"extenstions.istio.io/wasmplugin/edge.waf.v2":                               "WasmPlugin edge/waf.v2",
		"extensions.istio.io/trafficextension/edge.waf":                             "TrafficExtension edge/waf",
		"envoy.filters.http.lua":                                                    "envoy.filters.http.lua",
	} {
		if got := filterName(filter); got != want {
			t.Errorf("%s is named %s, want %s", filter, got, want)
		}
	}
}
