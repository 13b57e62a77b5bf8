package explain

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// callersTLS names the DestinationRule that says how the caller's proxy connects.
func (x *explainer) callersTLS(caller *follow.Round) []result.Cause {
	rule, tls := tlsRule(caller)
	if rule == nil {
		if applied := appliedRule(caller); applied != nil && applied.Spec.GetTrafficPolicy().GetProxyProtocol() != nil {
			return []result.Cause{{Object: applied.Ref(), Field: "spec.trafficPolicy.proxyProtocol",
				Text: "the DestinationRule sets proxyProtocol but no TLS mode. Setting proxyProtocol turns off automatic mutual TLS"}}
		}
		if auto := caller.Proxy.View.Config.GetEnableAutoMtls(); auto != nil && !auto.GetValue() && !caller.Proxy.IsPlain() {
			return []result.Cause{x.causes.MeshSetting(caller.Proxy.View, "enableAutoMtls", "automatic mutual TLS is disabled")}
		}
		return nil
	}
	text := "clients use TLS mode " + tls.GetMode().String()
	if rule.MadeOf != nil {
		text = "clients originate TLS with SNI " + tls.GetSni()
	}
	return []result.Cause{{Object: rule.Ref(), Field: rule.Field(tls.Policy + ".tls.mode"), Text: text}}
}

// tlsRule is the DestinationRule with the TLS settings that a caller's proxy has; nil: none.
func tlsRule(caller *follow.Round) (*snapshot.Config[*networking.DestinationRule], cause.TLSSetting) {
	if rule := appliedRule(caller); rule != nil {
		if tls := cause.TLSFor(rule, envoy.ParseClusterName(caller.Branch.At(calls.Cluster).Name)); tls.ClientTLSSettings != nil {
			return rule, tls
		}
	}
	return nil, cause.TLSSetting{}
}

// turnsAway tells whether a proxy behind the first does not take the connection, before it
// reads what is in it.
func turnsAway(e *follow.End) bool {
	last := &e.Last().Branch
	if len(e.Rounds) < 2 || last.Outcome.Fate != calls.Refused || len(last.Steps) == 0 || last.Steps[len(last.Steps)-1].Stage != calls.Chain {
		return false
	}
	if last.Outcome.Flag != "DPE" {
		return true
	}
	return len(e.Last().Call.TLS) > 0 && e.ReadsPlaintext()
}

// misfit says what comes to a proxy that turns it away, and what it takes.
func misfit(e *follow.End) string {
	last, sends := e.Last(), "plaintext"
	switch tls := last.Call.TLS; {
	case len(tls) > 0 && tls[0].Certificate:
		sends = "mutual TLS"
	case len(tls) > 0:
		sends = "TLS without an Istio client certificate"
	}
	takes := "no Gateway server matches"
	if last.Proxy.Kind == mesh.SidecarProxy {
		takes = map[mesh.MTLSMode]string{
			mesh.MTLSStrict: "the server requires mutual TLS", mesh.MTLSPermissive: "the server accepts mutual TLS or plaintext",
			mesh.MTLSDisable: "the server accepts only plaintext",
		}[modeOf(last)]
	}
	switch last.Branch.Outcome.Details {
	case calls.NoClientCertificate:
		takes = "the server requires mutual TLS"
	case calls.TLSRequired:
		takes = "the server requires TLS"
	case calls.WrongClientCertificate:
		takes = "the server does not accept the client's identity"
	}
	return nameOf(last.Proxy) + " closes the connection: " + takes + ", and " + nameOf(e.Rounds[len(e.Rounds)-2].Proxy) + " sends " + sends
}

// modeOf is the mode of mutual TLS of the port that was called.
func modeOf(r *follow.Round) mesh.MTLSMode {
	return r.Proxy.View.MTLSMode(r.Proxy.Namespace, r.Proxy.Labels, int(r.Port()))
}

// whyMisfit names what makes either side so.
func (x *explainer) whyMisfit(e *follow.End) (out []result.Cause) {
	last, before := e.Last(), &e.Rounds[len(e.Rounds)-2]
	if own := x.ingressTLS(last); own != nil {
		return append(own, x.callersTLS(before)...)
	}
	tls := last.Call.TLS
	able := !x.caller.IsPlain() || modeOf(last) != mesh.MTLSStrict // to call a port that is declared otherwise
	if svc := x.causes.Service(x.caller, x.host); svc != nil && len(tls) > 0 && !tls[0].Certificate && x.target.encrypted() && able {
		if port := svc.Port(x.target.Port); port != nil && port.Protocol.IsHTTP() {
			out = append(out, result.Cause{
				Object: svc.Ref, Field: "spec.ports",
				Text: fmt.Sprintf("port %d is declared as %s, but the client sends TLS", port.Number, port.Protocol),
			})
		}
	}
	if usesOnlyHBONE(before.Proxy) {
		out = append(out, x.withoutHBONE(e)...)
	} else if before.Proxy.IsPlain() {
		out = append(out, x.redirection(before)...)
	}
	out = append(out, x.callersTLS(before)...)
	if last.Proxy.Kind == mesh.RouterProxy {
		if rule, setting := tlsRule(before); rule != nil && len(tls) > 0 && strings.HasPrefix(tls[0].ServerName, "outbound_.") {
			out = append(out, result.Cause{Object: rule.Ref(), Field: rule.Field(setting.Policy + ".tls.sni"), Text: "the sni field is not set, " +
				"so clients send the Envoy cluster name as the SNI. The hosts of the Gateway server must match that name"})
		}
		gateway := x.refusedBy(e)
		if len(gateway) > 0 && gateway[0].Word == cause.NoServer {
			return append(gateway, out...) // the caller's TLS may be right
		}
		return append(out, gateway...)
	}
	return slices.Concat(out, peerAuthentication(last), cause.ShadowedPeerAuthentications(last.Proxy))
}

// peerAuthentication names what decides on the TLS that a server's proxy takes.
func peerAuthentication(r *follow.Round) (out []result.Cause) {
	for _, policy := range r.Proxy.View.PeerAuthentications(r.Proxy.Namespace, r.Proxy.Labels) {
		if mode := policy.Spec.GetMtls().GetMode().String(); mode != "UNSET" {
			out = []result.Cause{{Object: policy.Ref(), Field: "spec.mtls.mode", Text: "the server's mTLS mode is " + mode}}
		}
		if port := policy.Spec.GetPortLevelMtls()[uint32(r.Port())]; port != nil && port.GetMode().String() != "UNSET" {
			out = []result.Cause{{
				Object: policy.Ref(), Field: fmt.Sprintf("spec.portLevelMtls.%d.mode", r.Port()),
				Text: "the server's mTLS mode is " + port.GetMode().String(),
			}}
		}
	}
	return out
}

// wantedNames names what says which certificate the caller's proxy wants to see: a
// DestinationRule, or else the service itself.
func wantedNames(caller *follow.Round, server *mesh.Proxy) []result.Cause {
	text := func(names []string) string {
		return "clients require the identity " + strings.Join(names, " or ") + ", but the server has " + server.Identity()
	}
	if rule, tls := tlsRule(caller); len(tls.GetSubjectAltNames()) > 0 {
		return []result.Cause{{Object: rule.Ref(), Field: rule.Field(tls.Policy + ".tls.subjectAltNames"), Text: text(tls.GetSubjectAltNames())}}
	}
	for _, svc := range caller.Proxy.View.ServicesByHost(envoy.ParseClusterName(caller.Branch.Outcome.Cluster).Host) {
		if len(svc.Accounts) > 0 && !svc.Kubernetes {
			return []result.Cause{{Object: svc.Ref, Field: "spec.subjectAltNames", Text: text(svc.Accounts)}}
		}
	}
	return nil
}

// ingressTLS returns the Sidecar ingress listener that terminates TLS on the port. It applies only where Istio mTLS is disabled.
func (x *explainer) ingressTLS(r *follow.Round) []result.Cause {
	sidecar := x.causes.Scope(r.Proxy).Sidecar
	if sidecar == nil || modeOf(r) != mesh.MTLSDisable {
		return nil
	}
	for i, in := range sidecar.Spec.GetIngress() {
		if in.GetTls() != nil && in.GetPort().GetNumber() == uint32(r.Port()) {
			text := "the ingress listener terminates TLS in mode " + in.GetTls().GetMode().String()
			return []result.Cause{{Object: sidecar.Ref(), Field: fmt.Sprintf("spec.ingress[%d].tls.mode", i), Text: text}}
		}
	}
	return nil
}
