package gatewayapi

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Options of a listener's TLS section that Istio reads.
const (
	terminateMode = "gateway.istio.io/tls-terminate-mode"
	cipherSuites  = "gateway.istio.io/tls-cipher-suites"
)

// clientModes are what terminateMode can ask of clients' certificates.
var clientModes = map[gw.AnnotationValue]networking.ServerTLSSettings_TLSmode{
	"MUTUAL": networking.ServerTLSSettings_MUTUAL, "OPTIONAL_MUTUAL": networking.ServerTLSSettings_OPTIONAL_MUTUAL,
}

// serverTLS are the TLS settings of a listener's server; false: it has none that
// work (GWA-21, GWA-24). That a Secret or ConfigMap exists and holds what it
// should is taken for granted.
func (b *binding) serverTLS(kind string, m *snapshot.Meta, l *gw.Listener) (*networking.ServerTLSSettings, bool) {
	if l.TLS == nil {
		return nil, true
	}
	out := &networking.ServerTLSSettings{}
	if or(l.TLS.Mode, gw.TLSModeTerminate) == gw.TLSModePassthrough {
		out.Mode = networking.ServerTLSSettings_PASSTHROUGH
		if IsAutoPassthrough(m, l) {
			out.Mode = networking.ServerTLSSettings_AUTO_PASSTHROUGH
		}
		return out, true
	}
	out.Mode = networking.ServerTLSSettings_SIMPLE
	option := l.TLS.Options[terminateMode]
	switch option {
	case "ISTIO_SIMPLE":
		out.CredentialName = "builtin://"
		return out, true
	case "ISTIO_MUTUAL":
		out.Mode = networking.ServerTLSSettings_ISTIO_MUTUAL
		return out, true
	}
	names := b.certificates(kind, m.Namespace, l.TLS.CertificateRefs)
	if len(names) == 1 {
		out.CredentialName = names[0]
	} else {
		out.CredentialNames = names
	}
	works := len(names) > 0 && b.clientValidation(kind, m.Namespace, l.Port, out) || len(l.TLS.CertificateRefs) == 0
	if mode, asked := clientModes[option]; asked && (b.Behaviours.TerminateModeWins || out.CaCertCredentialName == "") {
		out.Mode = mode
		if out.InsecureSkipVerify != nil {
			out.InsecureSkipVerify = wrapperspb.Bool(false)
		}
	}
	if suites := l.TLS.Options[cipherSuites]; suites != "" {
		for suite := range strings.SplitSeq(string(suites), ",") {
			out.CipherSuites = append(out.CipherSuites, strings.TrimSpace(suite))
		}
	}
	return out, works
}

// tellClosed notes why a listener makes nothing, and so its routes do not.
func (b *binding) tellClosed(kind string, m *snapshot.Meta, field string, l *gw.Listener, known bool) {
	out := result.Idle{Object: m.Ref(), Field: field, Rule: "GWA-21", Fails: "no connection",
		Text: "istiod rejects the listener's tls.certificateRefs or its references to client CA certificates"}
	if !known {
		out.Field, out.Text = field+".protocol", "istiod does not support protocol "+string(l.Protocol)
	} else {
		for i := range l.TLS.CertificateRefs {
			ref := &l.TLS.CertificateRefs[i]
			at := owner{"Secret", string(or(ref.Namespace, gw.Namespace(m.Namespace))), string(ref.Name)}
			if at.namespace != m.Namespace && !b.granted(kind, m.Namespace, "", at.kind, at.namespace, at.name) {
				out.Field, out.Missing = fieldOf(field+".tls.certificateRefs", i), owner{"ReferenceGrant", at.namespace, at.name}.ref()
				out.Text = "no ReferenceGrant in namespace " + at.namespace + " allows " + kind + "s in " + m.Namespace + " to use " + at.String()
			}
		}
	}
	out.Text += ", so listener " + string(l.Name) + " is not opened"
	b.tellIdle(out)
}

// IsAutoPassthrough reports a listener for traffic from other networks, which is
// routed by its server name alone.
func IsAutoPassthrough(m *snapshot.Meta, l *gw.Listener) bool {
	if l.TLS == nil {
		return false
	}
	if l.TLS.Options["gateway.istio.io/listener-protocol"] == "auto-passthrough" {
		return true
	}
	port := "15443"
	if labelled := m.Labels["networking.istio.io/gatewayPort"]; labelled != "" {
		port = labelled
	}
	return m.Labels["topology.istio.io/network"] != "" && port == strconv.Itoa(int(l.Port))
}

// certificates are the names under which proxies ask for the Secrets of a
// listener; those of other namespaces need a grant.
func (b *binding) certificates(kind, namespace string, refs []gw.SecretObjectReference) []string {
	if len(refs) > 2 {
		return nil
	}
	var out []string
	for i := range refs {
		ref := &refs[i]
		space := string(or(ref.Namespace, gw.Namespace(namespace)))
		if or(ref.Kind, "Secret") != "Secret" || or(ref.Group, "") != "" ||
			space != namespace && !b.granted(kind, namespace, "", "Secret", space, string(ref.Name)) {
			continue
		}
		out = append(out, "kubernetes-gateway://"+space+"/"+string(ref.Name))
	}
	return out
}

// clientValidation sets what a Gateway says of its clients' certificates on a
// port; false: that refers to what it may not.
func (b *binding) clientValidation(kind, namespace string, port gw.PortNumber, out *networking.ServerTLSSettings) bool {
	if b.parent.spec.TLS == nil || b.parent.spec.TLS.Frontend == nil {
		return true
	}
	frontend := b.parent.spec.TLS.Frontend
	v := frontend.Default.Validation
	for i := range frontend.PerPort {
		if frontend.PerPort[i].Port == port {
			v = frontend.PerPort[i].TLS.Validation
			break
		}
	}
	if v == nil || len(v.CACertificateRefs) == 0 {
		return true
	}
	ref := &v.CACertificateRefs[0]
	space := string(or(ref.Namespace, gw.Namespace(namespace)))
	scheme := map[gw.Kind]string{"ConfigMap": "configmap://", "Secret": "kubernetes-gateway://"}[ref.Kind]
	if len(v.CACertificateRefs) > 1 || ref.Group != "" || scheme == "" ||
		space != namespace && !b.granted(kind, namespace, "", string(ref.Kind), space, string(ref.Name)) {
		return false
	}
	out.CaCertCredentialName = scheme + space + "/" + string(ref.Name) + "-cacert"
	insecure := b.Behaviours.InsecureFallback && v.Mode == gw.AllowInsecureFallback
	out.Mode, out.InsecureSkipVerify = networking.ServerTLSSettings_MUTUAL, wrapperspb.Bool(insecure)
	if insecure {
		out.Mode = networking.ServerTLSSettings_OPTIONAL_MUTUAL
	}
	return true
}
