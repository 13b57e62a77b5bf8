package dataplane

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// originationProblem returns why TLS that a proxy originates is unlikely to succeed, or "". Certificates are not in the
// input, so only settings that no ordinary certificate satisfies are reported.
func originationProblem(f *Flow) Reason {
	if !f.originatesApplicationTLS() || len(f.TLS) == 0 {
		return ""
	}
	const httpPort = 80
	if cmp.Or(endpointPort(f.Endpoint), uint32(f.Destination.Port())) == httpPort {
		return TLSToPlaintextPort
	}
	o, service := f.Origin.Envoy.Upstream.Origination(*f.Endpoint), f.Origin.Backend().Host
	name := cmp.Or(f.Endpoint.Name, service)
	if o.VerifiesHost {
		host := strings.ToLower(o.SubjectAltNames[0])
		if service != "" && host != name && !hostname.Within(host, service) && !strings.HasPrefix(service, host+".") {
			return CertificateNameMismatch
		}
		name = service
	} else {
		name = cmp.Or(o.SNI, name)
	}
	if o.TrustRoots == calls.SystemRoots && (strings.HasSuffix(name, ".svc") || strings.HasSuffix(name, ".svc."+f.From.view.Domain)) {
		return PrivateCertificate
	}
	return ""
}
