package scope

import (
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	security "istio.io/api/security/v1beta1"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ProviderUse is a reference to an extension provider in an AuthorizationPolicy or a Telemetry.
type ProviderUse struct {
	By   result.Ref
	Name string
}

// MeshConfigKnown reports whether the input has the mesh configuration of a revision.
func MeshConfigKnown(view *mesh.View) bool {
	snap := view.Home.Snapshot
	return view.Whole || snap.Overrides.MeshConfigYAML != "" || slices.ContainsFunc(snap.ConfigMaps, func(cm snapshot.ConfigMap) bool {
		return cm.Namespace == view.Namespace && cm.Data["mesh"] != "" && cm.Annotations[snapshot.AssumedAnnotation] == ""
	})
}

// UnknownProviders returns the authorization, tracing and access log providers of a proxy that only the missing mesh
// configuration defines. The proxy's scope must include their services, which can be any service of the mesh.
func UnknownProviders(p *mesh.Proxy) (uses []ProviderUse) {
	view := p.View
	if view.Policies == nil || MeshConfigKnown(view) {
		return nil
	}
	applies := func(policy Policy, namespace string) bool {
		return (namespace == p.Namespace || namespace == view.RootNamespace) && Attaches(policy, namespace, p)
	}
	for _, cfg := range view.Policies.AuthorizationPolicies {
		if cfg.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM && applies(cfg.Spec, cfg.Namespace) {
			uses = append(uses, ProviderUse{cfg.Ref(), cfg.Spec.GetProvider().GetName()})
		}
	}
	for _, cfg := range view.Policies.Telemetries {
		for _, ref := range exportingProviders(cfg.Spec) {
			builtIn := slices.ContainsFunc(view.Config.GetExtensionProviders(), func(defined *meshconfig.MeshConfig_ExtensionProvider) bool {
				return strings.EqualFold(defined.GetName(), ref.GetName())
			})
			if !builtIn && applies(cfg.Spec, cfg.Namespace) {
				uses = append(uses, ProviderUse{cfg.Ref(), ref.GetName()})
			}
		}
	}
	return uses
}

// exportingProviders omits the providers of metrics, which are scraped from the proxy.
func exportingProviders(t *telemetry.Telemetry) (refs []*telemetry.ProviderRef) {
	for _, tracing := range t.GetTracing() {
		if !tracing.GetDisableSpanReporting().GetValue() {
			refs = append(refs, tracing.GetProviders()...)
		}
	}
	for _, logging := range t.GetAccessLogging() {
		if !logging.GetDisabled().GetValue() {
			refs = append(refs, logging.GetProviders()...)
		}
	}
	return refs
}
