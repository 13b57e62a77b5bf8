package explain

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
)

// reasonText describes the outcomes that Envoy's response does not identify. It returns "" for all others.
func (x *explainer) reasonText(e *follow.End) string {
	if text, _ := x.acrossClusters(e); text != "" {
		return text
	}
	last, at := e.Path.Last(), nameOf(e.Last().Proxy)
	if check := e.FailedCheck(); check != nil {
		return at + " denies the request because its external authorization check fails. In that check, " + x.forCheck(check).text(check)
	}
	switch e.Path.Outcome.Reason {
	case dataplane.ConfigRejected:
		return "Envoy on " + at + " rejects " + last.Rejection.Resource() +
			". Running proxies keep their previous configuration, but after a restart, " +
			"every request that depends on the rejected configuration fails"
	case dataplane.BlockedByNetworkPolicy, dataplane.DNSBlocked:
		return "a NetworkPolicy blocks traffic from " + last.Block.From + " to " + last.Block.To
	case dataplane.IstiodBlocked:
		return "a NetworkPolicy blocks traffic from " + last.Block.From + " to istiod, so new pods never become ready"
	case dataplane.RedirectLoop:
		return at + " redirects the client to " + e.Path.Outcome.Location + ", and the redirects never end"
	case dataplane.TLSToPlaintextPort:
		return nameOf(originator(e).Proxy) + " originates TLS to port 80 of " + e.Path.Backend().Host +
			", although port 80 normally serves plaintext HTTP"
	case dataplane.NetworkPolicyUnknown, dataplane.CertificateNameMismatch, dataplane.PrivateCertificate,
		dataplane.ServerFirstStall, dataplane.DNSProxyRequired:
		return "depends on " + e.Path.Outcome.Details
	default:
		return ""
	}
}

// reasonCauses returns the causes of the outcomes that reasonText describes.
func (x *explainer) reasonCauses(e *follow.End) (out []result.Cause) {
	if text, causes := x.acrossClusters(e); text != "" {
		return causes
	}
	if check := e.FailedCheck(); check != nil {
		return x.forCheck(check).why(check)
	}
	if proxy := e.Last().Proxy; e.Path.Last().Recursive {
		for _, policy := range proxy.View.Policies.AuthorizationPolicies {
			if policy.Spec.GetProvider() != nil && cause.Selects(policy, proxy) {
				out = append(out, result.Cause{Object: policy.Ref(), Field: "spec.selector", Text: "this CUSTOM AuthorizationPolicy also applies " +
					"to the external authorizer's own pods"})
			}
		}
		return out
	}
	backend := e.Path.Backend()
	origination := func(text string) []result.Cause {
		rule, tls := tlsRule(originator(e))
		if rule == nil {
			return []result.Cause{{Text: text}}
		}
		return []result.Cause{{Object: rule.Ref(), Field: rule.Field(tls.Policy + ".tls"), Text: text}}
	}
	switch reason := e.Path.Outcome.Reason; reason {
	case dataplane.ConfigRejected:
		return x.causes.Rejected(e.Last().Proxy, e.Path.Last().Rejection)
	case dataplane.RedirectLoop:
		if route := e.Last().Branch.At(calls.Route); route != nil && route.Message != nil {
			object, field := x.routeObject(e.Last(), route)
			return []result.Cause{{Object: object, Field: field, Text: "this route redirects to a URL that is redirected again"}}
		}
		return x.toHTTPS(e.Last())
	case dataplane.TLSToPlaintextPort:
		return append(origination(
			"the DestinationRule also originates TLS to plaintext port 80. Set the targetPort to a TLS port, "+
				"or limit the DestinationRule's tls settings to the TLS port"),
			result.Cause{Object: x.serviceRef(x.caller, backend.Host), Field: "spec.ports", Text: "the service's endpoints use plaintext port 80"})
	case dataplane.CertificateNameMismatch:
		return origination("the sni field is not set, so Envoy sends the Host header (" + e.Path.Last().Flow.Authority +
			") as SNI and requires that name in the certificate of " + backend.Host)
	case dataplane.PrivateCertificate:
		return origination("no CA certificate is configured, and public CAs do not issue certificates for cluster-internal names")
	case dataplane.ServerFirstStall:
		if port := e.Path.BackendPort(); port == nil || !port.Protocol.IsAuto() {
			server := result.Cause{Object: x.causes.Owner(e.Path.Last().Flow.At.Pod), Text: "in PERMISSIVE mTLS mode, the server's sidecar waits " +
				"for the client to send data, so that it can detect TLS. Connect with mTLS, or set this port's mTLS mode to DISABLE in a " +
				"PeerAuthentication"}
			return append(append([]result.Cause{server}, peerAuthentication(e.Last())...), x.callersTLS(originator(e))...)
		}
		text := fmt.Sprintf("port %d declares no protocol, so the proxy waits for the client to send data first. Declare the port as "+
			"TCP", backend.Port)
		return []result.Cause{{Object: x.serviceRef(x.caller, backend.Host), Field: "spec.ports", Text: text}}
	case dataplane.DNSProxyRequired:
		return []result.Cause{
			x.causes.MeshSetting(x.caller.View, "defaultConfig.proxyMetadata.ISTIO_META_DNS_CAPTURE", "DNS proxying is off for this client"),
			{Object: e.Path.Steps[0].Object, Field: "spec.hosts", Text: "a ServiceEntry does not create a DNS record"},
		}
	default:
		for _, step := range e.Path.Steps {
			if step.Block != nil && step.Block.Reason == reason {
				out = append(out, cause.Blocked(step.Block)...)
			}
		}
		return out
	}
}

// originator returns the round of the proxy that opened the last connection between pods.
func originator(e *follow.End) *follow.Round {
	if len(e.Rounds) > 1 && e.Last().Proxy.Kind == mesh.SidecarProxy {
		return &e.Rounds[len(e.Rounds)-2]
	}
	return e.Last()
}

// forCheck returns an explainer for the request from a proxy to its external authorizer.
func (x *explainer) forCheck(check *follow.End) *explainer {
	y, first := *x, &check.Rounds[0]
	to := check.Path.Authorizer()
	y.caller, y.host, y.target = first.Proxy, to.Host, Target{Scheme: "http", Host: to.Host, Port: to.Port, Path: first.Call.Path}
	return &y
}
