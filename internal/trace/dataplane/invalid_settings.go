package dataplane

import (
	"fmt"

	"google.golang.org/protobuf/types/known/structpb"
	meshconfig "istio.io/api/mesh/v1alpha1"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/envoycheck"
)

// InvalidSetting is a value that istiod copies into listeners, and that Envoy rejects.
type InvalidSetting struct {
	*envoycheck.Problem
	Policy *snapshot.Config[*security.RequestAuthentication] // nil: the mesh config has the value
	Field  string
}

// InvalidSettings returns the invalid log formats, TLS parameters and JWKS that a proxy may receive.
func (n *Network) InvalidSettings(proxy *mesh.Proxy) (out []InvalidSetting) {
	if n.rejections.settings == nil {
		n.rejections.settings = map[*mesh.View][]InvalidSetting{}
	}
	all, known := n.rejections.settings[proxy.View]
	if !known {
		all = invalidSettings(proxy.View)
		n.rejections.settings[proxy.View] = all
	}
	for _, s := range all {
		if s.In(int(EnvoyVersion(proxy))) == nil {
			continue
		}
		p := s.Policy
		if p == nil || (p.Namespace == proxy.Namespace || p.Namespace == proxy.View.RootNamespace) && scope.Attaches(p.Spec, p.Namespace, proxy) {
			out = append(out, s)
		}
	}
	return out
}

func tlsDefaultsProblem(view *mesh.View) *envoycheck.Problem {
	defaults := view.Config.GetTlsDefaults()
	return envoycheck.TLSParameters(defaults.GetCipherSuites(), defaults.GetEcdhCurves())
}

func invalidSettings(view *mesh.View) (out []InvalidSetting) {
	text, fields := view.Config.GetAccessLogFormat(), &structpb.Struct{}
	if view.Config.GetAccessLogEncoding() == meshconfig.MeshConfig_JSON && fields.UnmarshalJSON([]byte(text)) == nil {
		text = ""
	}
	if problem := envoycheck.LogFormat(text, fields); problem != nil {
		out = append(out, InvalidSetting{problem, nil, "accessLogFormat"})
	}
	if problem := tlsDefaultsProblem(view); problem != nil {
		out = append(out, InvalidSetting{problem, nil, "tlsDefaults"})
	}
	if problem := envoycheck.TLSParameters(view.Config.GetMeshMTLS().GetCipherSuites(), nil); problem != nil {
		out = append(out, InvalidSetting{problem, nil, "meshMTLS.cipherSuites"})
	}
	for _, provider := range view.Config.GetExtensionProviders() {
		format := provider.GetEnvoyFileAccessLog().GetLogFormat()
		if problem := envoycheck.LogFormat(format.GetText(), format.GetLabels()); problem != nil {
			out = append(out, InvalidSetting{problem, nil, "extensionProviders"})
		}
	}
	for _, policy := range view.Policies.RequestAuthentications {
		for i, rule := range policy.Spec.GetJwtRules() {
			if problem := envoycheck.JWKS(rule.GetJwks()); problem != nil {
				out = append(out, InvalidSetting{problem, policy, fmt.Sprintf("spec.jwtRules[%d].jwks", i)})
			}
		}
	}
	return out
}
