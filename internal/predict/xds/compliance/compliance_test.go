package compliance_test

import (
	"slices"
	"testing"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/compliance"
)

func viewWith(policy string, minor int) *mesh.View {
	return &mesh.View{Flags: mesh.Flags{CompliancePolicy: policy}, Behaviours: mesh.BehavioursOf(mesh.Version{Major: 1, Minor: minor})}
}

// The versions come from pkg/features/security.go in Istio's releases. The recordings in testdata/oracle check the content.
func TestFirstVersions(t *testing.T) {
	for policy, first := range map[string]int{"fips-140-2": 24, "pqc": 27, "fips-140-3": 31, "other": 99} {
		for minor := 24; minor <= 32; minor++ {
			context := &tlsv3.CommonTlsContext{}
			compliance.Enforce(viewWith(policy, minor), context)
			if isEnforced := context.GetTlsParams() != nil; isEnforced != (minor >= first) {
				t.Errorf("%s in 1.%d: got %v", policy, minor, context)
			}
		}
	}
}

func TestCipherListIsCopied(t *testing.T) {
	const approved = "ECDHE-RSA-AES128-GCM-SHA256"
	written := []string{"AES128-SHA", approved}
	context := &tlsv3.CommonTlsContext{TlsParams: &tlsv3.TlsParameters{CipherSuites: written}}
	compliance.Enforce(viewWith("fips-140-2", 31), context)
	if got := context.GetTlsParams().GetCipherSuites(); !slices.Equal(got, []string{approved}) || written[0] != "AES128-SHA" {
		t.Errorf("got %q, and the original list became %q", got, written)
	}
}
