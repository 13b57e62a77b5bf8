// Package compliance applies istiod's COMPLIANCE_POLICY to TLS contexts (FLAG-98; Istio pkg/model/fips.go).
package compliance

import (
	"slices"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var approvedCiphers = []string{
	"ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-RSA-AES256-GCM-SHA384",
}

// Enforce must be the last edit of a context before EnvoyFilter patches. It ignores a policy that the Istio version lacks.
func Enforce(view *mesh.View, context *tlsv3.CommonTlsContext) {
	switch policy := view.Flags.CompliancePolicy; {
	case policy == "fips-140-2":
		params := paramsOf(context)
		params.TlsMinimumProtocolVersion = tlsv3.TlsParameters_TLSv1_2
		params.TlsMaximumProtocolVersion = tlsv3.TlsParameters_TLSv1_2
		isForbidden := func(cipher string) bool { return !slices.Contains(approvedCiphers, cipher) }
		params.CipherSuites = slices.DeleteFunc(slices.Clone(params.GetCipherSuites()), isForbidden) // the mesh config shares the list
		params.EcdhCurves = nil
	case policy == "fips-140-3" && view.Behaviours.FIPS1403Policy:
		paramsOf(context).CompliancePolicies = []tlsv3.TlsParameters_CompliancePolicy{tlsv3.TlsParameters_FIPS_202205}
	case policy == "pqc" && view.Behaviours.PostQuantumPolicy:
		params := paramsOf(context)
		params.TlsMinimumProtocolVersion = tlsv3.TlsParameters_TLSv1_3
		params.CipherSuites = slices.Clone(approvedCiphers)
		params.EcdhCurves = []string{"X25519MLKEM768"}
	}
}

func paramsOf(context *tlsv3.CommonTlsContext) *tlsv3.TlsParameters {
	if context.GetTlsParams() == nil {
		context.TlsParams = &tlsv3.TlsParameters{}
	}
	return context.GetTlsParams()
}
