package meshsetting_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/meshsetting"
	"github.com/mesh-audit/mesh-audit/internal/model/yamlproto"
)

func TestApply(t *testing.T) {
	for _, c := range []struct{ text, setting, want string }{
		{"# only a comment", "defaultServiceExportTo={.,edge}", "defaultServiceExportTo: [., edge]"},
		{"trustDomain: a", "enableAutoMtls=false", "{trustDomain: a, enableAutoMtls: false}"},
		{"default_config: {concurrency: 2}", "defaultConfig.concurrency=4", "defaultConfig: {concurrency: 4}"},
		{"{trustDomain: a, discoverySelectors: [{}]}", "discoverySelectors=null", "trustDomain: a"},
		{"discoverySelectors:", "discoverySelectors[0].matchLabels.mesh=true", "discoverySelectors: [{matchLabels: {mesh: 'true'}}]"},
		{"", `discoverySelectors[0].matchLabels.example\.com/tier=1`, "discoverySelectors: [{matchLabels: {example.com/tier: '1'}}]"},
		{
			"extensionProviders: [{name: a, envoyExtAuthzGrpc: {service: s, port: 1}}, {name: b}]",
			"extensionProviders[0].envoyExtAuthzGrpc.port=9000",
			"extensionProviders: [{name: a, envoyExtAuthzGrpc: {service: s, port: 9000}}, {name: b}]",
		},
	} {
		if err := meshsetting.Check(c.setting); err != nil {
			t.Errorf("%s: %v", c.setting, err)
		}
		got, _ := yamlproto.Object(meshsetting.Apply(c.text, []string{c.setting}))
		if want, _ := yamlproto.Object(c.want); !reflect.DeepEqual(got, want) {
			t.Errorf("%s on %q: got %v, want %v", c.setting, c.text, got, want)
		}
	}
}

func TestCheck(t *testing.T) {
	for setting, want := range map[string]string{
		"":                                   "use PATH=VALUE",
		"trustDomain":                        "use PATH=VALUE",
		"meshConfig.trustDomain=a":           "omit the prefix",
		"defaultServiceExport={.}":           "Did you mean defaultServiceExportTo?",
		"discoverySelectors[1].labels.a=b":   "no field discoverySelectors[1].labels",
		"defaultServiceExportTo=.":           "The field is a list",
		"defaultServiceExportTo={}":          "use PATH=null",
		"defaultConfig.proxyMetadata.a.b=c":  "escape the dots",
		"outboundTrafficPolicy.mode=BLOCKED": "outboundTrafficPolicy.mode",
		"extensionProviders[0].envoyExtAuthzHttp.includeAdditionalHeadersInCheck.authorization=Bearer c2VjcmV0LXRva2Vu": "credential",
	} {
		if err := meshsetting.Check(setting); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", setting, err, want)
		}
	}
}

func FuzzSetting(f *testing.F) {
	f.Add("discoverySelectors: [{matchLabels: {a: b}}]", "discoverySelectors[1].matchExpressions[0].values={a,b}")
	f.Add("defaultConfig: 1", "defaultConfig.proxyMetadata.A=true,connectTimeout=1s")
	f.Fuzz(func(t *testing.T, text, setting string) {
		if _, refused := yamlproto.Object(text); len(refused) > 0 || meshsetting.Check(setting) != nil {
			return
		}
		if _, refused := yamlproto.Object(meshsetting.Apply(text, []string{setting})); len(refused) > 0 {
			t.Errorf("the result is not YAML: %v", refused)
		}
	})
}
