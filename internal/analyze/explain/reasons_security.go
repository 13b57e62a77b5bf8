package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// This file has the rows for authorization, authentication and TLS.

func deniedText(t *traced) string {
	switch {
	case t.step.Authorization.RequiresMTLS():
		return "ztunnel closes the connection because " + t.at() + " requires mutual TLS over HBONE, which " + t.sender() + " does not use"
	case t.end.Path.Outcome.DeniedByZtunnel:
		return "ztunnel denies the connection from " + t.sender() + " to " + t.at()
	}
	return t.at() + " denies the request (RBAC: access denied)"
}

func deniedCauses(t *traced) []result.Cause {
	switch {
	case t.step.Authorization.RequiresMTLS():
		return append(peerAuthentication(t.last), t.withoutHBONE(t.end)...)
	case t.end.Path.Outcome.DeniedByZtunnel:
		return append(t.withGatewayAddress(t.causes.DeniedByZtunnel(t.step.Authorization)), t.clientIdentity(t.end)...)
	}
	return afterBypass(func(t *traced) []result.Cause { return t.withGatewayAddress(t.denied(t.end)) })(t)
}

func invalidTokenText(t *traced) string {
	problem := strings.TrimSuffix(strings.TrimPrefix(t.response().Details, "jwt_authn_access_denied{"), "}")
	return t.at() + " rejects the JWT: " + strings.ReplaceAll(problem, "_", " ")
}

func invalidTokenCauses(t *traced) []result.Cause { return t.tokens(t.last.Proxy) }

func authorizerText(t *traced) string {
	switch check := t.end.FailedCheck(); {
	case check != nil && check.Path.Outcome.Reason == dataplane.PlaintextToTLSPort:
		return t.at() + " denies the request because it sends the external authorization check as plaintext to a TLS port"
	case check != nil:
		return t.at() + " denies the request because its external authorization check fails. In that check, " + t.forCheck(check).text(check)
	case !t.has(t.last.Proxy, t.response().Cluster):
		return t.at() + " denies the request because it has no cluster for its external authorizer, " + t.upstream()
	case t.step.Recursive:
		return t.at() + " is the external authorizer, but it also requires external authorization for its own incoming requests, so the " +
			"authorization check never completes"
	}
	return t.at() + " denies the request because its external authorizer, " + t.upstream() + ", has no healthy endpoints"
}

func authorizerCauses(t *traced) (out []result.Cause) {
	p, cluster := t.last.Proxy, t.response().Cluster
	switch check := t.end.FailedCheck(); {
	case check != nil:
		out = t.forCheck(check).why(check)
	case t.step.Recursive:
		for _, policy := range p.View.Policies.AuthorizationPolicies {
			if policy.Spec.GetProvider() != nil && cause.Selects(policy, p) {
				text := "this CUSTOM AuthorizationPolicy also applies to the external authorizer's own pods"
				out = append(out, result.Cause{Object: policy.Ref(), Field: "spec.selector", Text: text})
			}
		}
	}
	if len(out) == 0 && t.has(p, cluster) {
		out = t.causes.NoEndpoints(p, cluster)
	} else if len(out) == 0 {
		out = t.causes.NoCluster(p, cluster, 0)
	}
	if added := cause.AddedCluster(p, cluster); t.step.Check != nil && added != nil {
		return append(out, added...)
	}
	if dangling(out) || len(out) == 0 {
		return append(out, t.causes.AuthorizerSource(p, cluster))
	}
	return out
}

// forCheck returns an explainer for the request from a proxy to its external authorizer or endpoint picker.
func (x *explainer) forCheck(check *follow.End) *explainer {
	y, first := *x, &check.Rounds[0]
	to := check.Path.Authorizer()
	y.caller, y.host, y.target = first.Proxy, to.Host, Target{Scheme: "http", Host: to.Host, Port: to.Port, Path: first.Call.Path}
	return &y
}

// originator returns the round of the proxy that opened the last connection between pods.
func originator(e *follow.End) *follow.Round {
	if len(e.Rounds) > 1 && e.Last().Proxy.Kind == mesh.SidecarProxy {
		return &e.Rounds[len(e.Rounds)-2]
	}
	return e.Last()
}

// verifier returns the round of the proxy that checks the server's certificate. East-west gateways only pass TLS through.
func (t *traced) verifier() *follow.Round {
	i := len(t.end.Rounds) - 2
	for passesTLS(t.end, i) {
		i--
	}
	return &t.end.Rounds[i]
}

func wrongIdentityText(t *traced) string {
	return "the proxy of " + nameOf(t.verifier().Proxy) + " does not accept the identity in the certificate of " + t.at()
}

func wrongIdentityCauses(t *traced) []result.Cause {
	client, server := t.verifier(), t.last.Proxy
	if causes := wantedNames(client, server); causes != nil {
		return causes
	}
	if causes := t.trustDomains(client.Proxy, server); causes != nil {
		return causes
	}
	return []result.Cause{{Object: t.causes.Owner(server.Pod), Text: "the pods have the identity " + server.Identity() +
		", which is not among those that istiod lists for " + t.end.Path.Backend().Host}}
}

// trustDomains returns the causes if a proxy does not accept the trust domain of its peer.
func (t *traced) trustDomains(verifier, peer *mesh.Proxy) []result.Cause {
	own, other := verifier.View.Config.GetTrustDomain(), peer.View.Config.GetTrustDomain()
	if own == other || slices.Contains(verifier.View.Config.GetTrustDomainAliases(), other) {
		return nil
	}
	aliases := t.causes.MeshSetting(verifier.View, "trustDomainAliases", fmt.Sprintf(
		"%s has the trustDomain %s, and trustDomainAliases does not list %s", nameOf(verifier), own, other))
	aliases.Object = cmp.Or(aliases.Object, t.causes.MeshSetting(verifier.View, "trustDomain", "").Object)
	return []result.Cause{aliases, t.causes.MeshSetting(peer.View, "trustDomain", nameOf(peer)+" has the identity "+peer.Identity())}
}

func noSidecarText(t *traced) string {
	return t.at() + " uses Istio mutual TLS for the pods of " + t.upstream() + ", which have no sidecar to terminate it"
}

func noSidecarCauses(t *traced) []result.Cause {
	pod := t.step.Flow.At.Pod
	return t.orElse(append(clientTLSCauses(t), t.causes.NotInjected(t.last.Proxy.View, pod)...), func(t *traced) []result.Cause {
		return []result.Cause{{Object: t.causes.Owner(pod), Text: "the pods have no sidecar"}}
	})
}

func excludedPortText(t *traced) string {
	return "this port bypasses the sidecar of " + t.at() + ", so the application receives Istio mutual TLS traffic that it cannot decrypt"
}

func excludedPortCauses(t *traced) []result.Cause { return t.redirection(t.last) }

func externalMTLSText(t *traced) string {
	return t.at() + " uses Istio mutual TLS for " + t.upstream() + ", which is outside the mesh"
}

func clientTLSCauses(t *traced) []result.Cause { return t.callersTLS(t.last) }

func doubleTLSText(t *traced) string {
	return "the connection to " + t.called() + " is encrypted twice, by the application and by the proxy of " + nameOf(t.end.Rounds[0].Proxy)
}

func doubleTLSCauses(t *traced) []result.Cause { return t.callersTLS(originator(t.end)) }

func trustRootsText(t *traced) string {
	return t.at() + " cannot verify " + t.upstream() + " because " + calls.InvalidTrustRoots
}

func trustRootsCauses(t *traced) (out []result.Cause) {
	for _, c := range clientTLSCauses(t) {
		text := "the CA certificate reference must name a ConfigMap with the key ca.crt"
		out = append(out, result.Cause{Object: c.Object, Field: "spec.validation.caCertificateRefs", Text: text})
	}
	return out
}

// origination blames the TLS settings of the last connection between pods.
func (t *traced) origination(text string) []result.Cause {
	rule, tls := tlsRule(originator(t.end))
	if rule == nil {
		return []result.Cause{{Text: text}}
	}
	return []result.Cause{{Object: rule.Ref(), Field: rule.Field(tls.Policy + ".tls"), Text: text}}
}

func tlsToPlaintextText(t *traced) string {
	return nameOf(originator(t.end).Proxy) + " originates TLS to port 80 of " + t.end.Path.Backend().Host +
		", although port 80 normally serves plaintext HTTP"
}

func tlsToPlaintextCauses(t *traced) []result.Cause {
	service := t.serviceRef(t.caller, t.end.Path.Backend().Host)
	return append(t.origination("the DestinationRule also originates TLS to plaintext port 80. Set the targetPort to a TLS port, "+
		"or limit the DestinationRule's tls settings to the TLS port"),
		result.Cause{Object: service, Field: "spec.ports", Text: "the service's endpoints use plaintext port 80"})
}

func plaintextToTLSText(t *traced) string {
	return "depends on whether " + t.answerOf(t.end).Service + " accepts plaintext on a port that appears to require TLS"
}

func plaintextToTLSCauses(t *traced) []result.Cause {
	from, declared := originator(t.end), t.declaredTLS(t.end)
	if z := t.ztunnel(); z != nil && z.Route.Service != nil && z.Route.Waypoint == nil {
		text := "the request is sent to external port 443 as plaintext. In ambient mode, only a waypoint can originate TLS"
		declared = []result.Cause{{Object: z.Object, Field: "spec.ports", Text: text}}
	}
	return slices.Concat(cause.NotOriginated(appliedRule(from), envoy.ParseClusterName(from.Branch.Outcome.Cluster)),
		t.causes.IdleBackendTLS(t.end.Path.BackendService()), declared)
}

func certificateNameCauses(t *traced) []result.Cause {
	return t.origination("the sni field is not set, so Envoy sends the Host header (" + t.step.Flow.Authority +
		") as SNI and requires that name in the certificate of " + t.end.Path.Backend().Host)
}

func privateCertificateCauses(t *traced) []result.Cause {
	return t.origination("no CA certificate is configured, and public CAs do not issue certificates for cluster-internal names")
}

func serverFirstCauses(t *traced) []result.Cause {
	if t.end.Path.WithoutStall != nil {
		return clientStallCauses(t)
	}
	if port := t.end.Path.BackendPort(); port == nil || !port.Protocol.IsAuto() {
		server := result.Cause{Object: t.causes.Owner(t.step.Flow.At.Pod), Text: "in PERMISSIVE mTLS mode, the server's sidecar waits " +
			"for the client to send data, so that it can detect TLS. Connect with mTLS, or set this port's mTLS mode to DISABLE in a " +
			"PeerAuthentication"}
		return slices.Concat([]result.Cause{server}, peerAuthentication(t.last), t.callersTLS(originator(t.end)))
	}
	backend := t.end.Path.Backend()
	text := fmt.Sprintf("port %d declares no protocol, so the proxy waits for the client to send data first. Declare the port as TCP",
		backend.Port)
	return []result.Cause{{Object: t.serviceRef(t.caller, backend.Host), Field: "spec.ports", Text: text}}
}
