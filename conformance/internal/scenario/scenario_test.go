//go:build linux

package scenario

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// TestCoverage checks that even the few meshes of .ci/run envoy exercise each kind of behavior that the generator is for.
func TestCoverage(t *testing.T) {
	const ciMeshes, requests = 6, 250
	var text strings.Builder
	for seed := range uint64(ciMeshes) {
		manifests, list := New(seed+1, requests)
		if again, _ := New(seed+1, requests); again != manifests {
			t.Errorf("seed %d is not reproducible", seed+1)
		}
		fmt.Fprintln(&text, manifests, list)
	}
	for subject, patterns := range map[string][]string{
		"two gateways":          {`host: inner, port`, `timeout: 2s`, `fixedDelay`},
		"messages between hops": {`h2UpgradePolicy`, `upgrade:websocket`, `proxyProtocol`, `uri: r2|uri: ' '`, `x-large`, `host: alias`},
		"Envoy's fields": {
			`max_request_headers_kb|headers_with_underscores_action`, `local_reply_config|path_with_escaped_slashes_action`,
		},
		"tokens":     {`fromCookies`, `access_token=`, `outputClaimToHeaders`, `action: CUSTOM`},
		"capture":    {`exclude(Out|In)bound`},
		"rejections": {`name: rejected`},
	} {
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(text.String()) {
				t.Errorf("%s: no mesh or request matches %s", subject, pattern)
			}
		}
	}
}
