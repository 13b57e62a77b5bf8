package placeholder

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1beta1 "istio.io/api/networking/v1beta1"
	security "istio.io/api/security/v1beta1"
	telemetry "istio.io/api/telemetry/v1alpha1"
)

// indexProxyConfig treats a ProxyConfig as client configuration, because its variables can turn off the DNS proxy.
func (x *meshIndex) indexProxyConfig(r *resource, spec *networkingv1beta1.ProxyConfig) {
	if len(spec.GetEnvironmentVariables()) > 0 {
		x.addSidecarSettings(r, spec.GetSelector().GetMatchLabels())
	}
}

// indexTelemetry treats a tracing provider as client configuration, because Envoy can reject listeners without its cluster.
func (x *meshIndex) indexTelemetry(r *resource, spec *telemetry.Telemetry) {
	namesProvider := slices.ContainsFunc(spec.GetTracing(), func(t *telemetry.Tracing) bool { return len(t.GetProviders()) > 0 })
	if namesProvider && spec.GetTargetRef() == nil && len(spec.GetTargetRefs()) == 0 {
		x.addSidecarSettings(r, spec.GetSelector().GetMatchLabels())
	}
}

// addSidecarSettings skips mesh-wide settings, which do not show that the mesh has sidecars.
func (x *meshIndex) addSidecarSettings(r *resource, selector map[string]string) {
	if !x.isSystemNamespace(r.ref.Namespace) && !namesGateway(selector) {
		x.addClientConfig(r.ref.Namespace, selector)
	}
}

func (x *meshIndex) indexFilterClients(r *resource, spec *networking.EnvoyFilter) {
	selector := spec.GetWorkloadSelector().GetLabels()
	if len(selector)+len(spec.GetTargetRefs()) == 0 && slices.ContainsFunc(spec.GetConfigPatches(), isOutboundPatch) {
		x.addClientConfig(r.ref.Namespace, nil)
	}
	callsService := func(patch *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
		return isSidecarPatch(patch) && strings.Contains(patch.GetPatch().GetValue().String(), "outbound|")
	}
	if slices.ContainsFunc(spec.GetConfigPatches(), callsService) {
		x.addCaller(r, selector)
	}
}

func (x *meshIndex) indexAuthorizerClients(r *resource, spec *security.AuthorizationPolicy) {
	if spec.GetAction() == security.AuthorizationPolicy_CUSTOM {
		x.addCaller(r, spec.GetSelector().GetMatchLabels())
	}
}

func (x *meshIndex) addCaller(r *resource, selector map[string]string) {
	if len(selector) > 0 && !namesGateway(selector) {
		x.callers = append(x.callers, selectedClient{r.ref.Namespace, selector})
	}
}

// namesGateway reports whether a selector has a label by which Istio's charts and istiod identify gateway pods.
func namesGateway(selector map[string]string) bool {
	for _, key := range []string{"istio", "gateway.networking.k8s.io/gateway-name", "istio.io/gateway-name"} {
		if selector[key] != "" {
			return true
		}
	}
	return strings.HasPrefix(selector["app"], "istio-") || strings.HasPrefix(selector["app.kubernetes.io/name"], "istio-")
}
