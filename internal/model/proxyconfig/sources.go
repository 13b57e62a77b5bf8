package proxyconfig

import (
	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Resource is a ProxyConfig resource.
type Resource = snapshot.Config[*networking.ProxyConfig]

// Sources are the proxy settings that one istiod reads.
type Sources struct {
	Defaults      *meshconfig.ProxyConfig // meshConfig.defaultConfig; can be nil
	RootNamespace string
	Resources     []*Resource // oldest first
	// RootSelectsAll reports that the selectors in the root namespace also match the pods of other namespaces.
	RootSelectsAll bool
}

// Layers are the sources that apply to a pod, in ascending precedence (Istio pilot/pkg/model/proxy_config.go).
// The pod's annotation ranks between the inherited and the selecting resources. Layers can be a map key.
type Layers struct {
	defaults             *meshconfig.ProxyConfig
	inherited, selecting [2]*networking.ProxyConfig // of the root namespace and the pod's own; each can be nil
}

// For returns the layers of a pod.
func (s *Sources) For(namespace string, labels map[string]string) Layers {
	hasNoSelector := func(c *networking.ProxyConfig) bool { return c.GetSelector() == nil }
	selectsPod := func(c *networking.ProxyConfig) bool {
		return snapshot.Selects(c.GetSelector().GetMatchLabels(), labels)
	}
	l := Layers{defaults: s.Defaults}
	l.inherited[0] = s.oldest(s.RootNamespace, hasNoSelector)
	l.inherited[1] = s.oldest(namespace, hasNoSelector)
	if s.RootSelectsAll {
		l.selecting[0] = s.oldest(s.RootNamespace, selectsPod)
	}
	l.selecting[1] = s.oldest(namespace, selectsPod)
	return l
}

func (s *Sources) oldest(namespace string, matches func(*networking.ProxyConfig) bool) *networking.ProxyConfig {
	for _, r := range s.Resources {
		if r.Namespace == namespace && matches(r.Spec) {
			return r.Spec
		}
	}
	return nil
}

// Injected returns the settings that the injector writes into a pod with a proxy.istio.io/config annotation, which can be empty.
func (l Layers) Injected(annotation string) *meshconfig.ProxyConfig {
	config := l.Inherited()
	override(config, Parse(annotation))
	l.ApplySelecting(config)
	return config
}

// Inherited returns a copy of the settings that a pod's annotation overrides.
func (l Layers) Inherited() *meshconfig.ProxyConfig {
	config := &meshconfig.ProxyConfig{}
	override(config, l.defaults)
	applyResources(config, l.inherited)
	return config
}

// ApplySelecting applies the settings that override a pod's annotation.
func (l Layers) ApplySelecting(config *meshconfig.ProxyConfig) { applyResources(config, l.selecting) }

func applyResources(config *meshconfig.ProxyConfig, resources [2]*networking.ProxyConfig) {
	for _, r := range resources {
		if r != nil {
			override(config, &meshconfig.ProxyConfig{Concurrency: r.Concurrency, ProxyMetadata: r.EnvironmentVariables, Image: r.Image})
		}
	}
}
