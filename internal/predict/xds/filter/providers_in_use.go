package filter

import (
	"maps"
	"slices"

	meshconfig "istio.io/api/mesh/v1alpha1"
	security "istio.io/api/security/v1beta1"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// ProvidersInUse returns the extension providers to which a proxy sends spans, access logs or authorization checks.
func ProvidersInUse(p *mesh.Proxy) (providers []*meshconfig.MeshConfig_ExtensionProvider) {
	b := &Builder{Run: &run.Run{View: p.View}}
	add := func(provider *meshconfig.MeshConfig_ExtensionProvider) {
		if provider != nil && !slices.Contains(providers, provider) {
			providers = append(providers, provider)
		}
	}
	applied := b.telemetries(p, nil)
	var logLevels [][]*telemetry.AccessLogging
	for _, t := range applied {
		if len(t.GetAccessLogging()) > 0 {
			logLevels = append(logLevels, t.GetAccessLogging())
		}
	}
	for _, class := range []Class{Outbound, Inbound} {
		if tracing := b.tracingSpec(applied, class); tracing != nil && !tracing.disabled {
			add(tracing.provider)
		}
		logs := mergeLogs(logLevels, p.View.Config.GetDefaultProviders().GetAccessLogging(), workloadMode(class))
		for _, name := range slices.Sorted(maps.Keys(logs)) {
			if !logs[name].disabled {
				add(b.provider(name))
			}
		}
	}
	if p.View.Policies == nil {
		return providers
	}
	for _, policy := range p.View.Policies.AuthorizationPolicies {
		inScope := policy.Namespace == p.Namespace || policy.Namespace == p.View.RootNamespace
		if policy.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM && inScope && scope.Attaches(policy.Spec, policy.Namespace, p) {
			add(b.provider(policy.Spec.GetProvider().GetName()))
		}
	}
	return providers
}
