package mesh

import (
	"fmt"
	"strings"
	"testing"
)

// The types are those of Istio's pilot/pkg/features.
func TestCheckVariable(t *testing.T) {
	for assignment, want := range map[string]string{
		"PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=True": "<nil>",
		"PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=yes":  "true or false",
		"ENABLE_MCS_HOST=on":                       "true or false",
		"PILOT_DNS_JITTER_DURATION=100":            "a duration",
		"PILOT_TRACE_SAMPLING=1%":                  "a number",
		"ENABLE_NATIVE_SIDECARS=auto":              "<nil>",
		"PILOT_JWT_ENABLE_REMOTE_JWKS=remote":      "hybrid",
		"VENDOR_SETTING=anything":                  "<nil>",
		"=true":                                    "KEY=VALUE",
	} {
		if got := fmt.Sprint(CheckVariable(assignment)); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", assignment, got, want)
		}
	}
}
