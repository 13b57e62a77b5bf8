package render

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestInjectorHasOnlyTheVariablesOfTheRepository(t *testing.T) {
	const injector = `kind: ConfigMap
metadata: {name: any-name}
data:
  values: '%s'
  config: |
    policy: %s
    template: "{{ Mismatch }}"
    templates:
      gateway: |
        kind: Service
        {{ if .Values.resources }}
        metadata: {{ toYaml .Values.resources }}
        {{ end }}
`
	for _, c := range []struct{ values, policy, want string }{
		{"{}", "enabled", ""},
		{`{"sidecarInjectorWebhook": {"templates": {"own": "{{ .Values.own }}"}}}`, "enabled", ""},
		{"{}", "${POLICY}", "POLICY"},
		{`{"global": {"network": "{{ network }}"}}`, "enabled", "network"},
		{`{"global": {"proxy": {"statusPort": ${PORT}}}}`, "enabled", "PORT"},
	} {
		var inputs templateInputs
		inputs.addTemplate(fmt.Appendf(nil, injector, c.values, c.policy))
		if got := strings.Join(slices.Compact(inputs.variables), " "); got != c.want {
			t.Errorf("%+v: got the variables %q", c, got)
		}
	}
}
