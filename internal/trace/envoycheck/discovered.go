package envoycheck

import (
	"maps"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// DiscoveredFilter is a filter whose configuration arrives separately from its listener (ECDS).
type DiscoveredFilter struct {
	Name string
	// Message is an HttpFilter or a network Filter with the configuration in place, so it can be checked like a resource.
	Message proto.Message
	// HasDefault is set if the listener has a configuration that replaces a rejected one.
	HasDefault bool
	// Problem is set if the listener does not accept the type of the configuration.
	Problem *Problem
}

// DiscoveredFilters returns the filters of some listeners that use the given extension configurations, sorted by name.
// It omits Wasm modules, because the Istio agent rewrites their configuration.
func (c *Checker) DiscoveredFilters(listeners []*listenerv3.Listener, configs []*corev3.TypedExtensionConfig) (out []DiscoveredFilter) {
	configs = slices.DeleteFunc(slices.Clone(configs), func(config *corev3.TypedExtensionConfig) bool {
		return extensionType(config.GetTypedConfig()).Name() == "Wasm"
	})
	if len(configs) == 0 {
		return nil
	}
	users := map[string]filter{}
	for _, l := range listeners {
		maps.Copy(users, c.subscriptions(l))
	}
	for _, config := range configs {
		if user := users[config.GetName()]; user != nil {
			out = append(out, discovered(user, config.GetTypedConfig()))
		}
	}
	return out
}

func discovered(user filter, config *anypb.Any) DiscoveredFilter {
	name, source := user.GetName(), user.GetConfigDiscovery()
	out := DiscoveredFilter{
		Name: name, HasDefault: source.GetDefaultConfig() != nil,
		Message: &listenerv3.Filter{Name: name, ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: config}},
	}
	if _, isHTTP := user.(*hcmv3.HttpFilter); isHTTP {
		out.Message = &hcmv3.HttpFilter{Name: name, ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: config}}
	}
	// See validateTypeUrlHelper in Envoy's source/common/filter/config_discovery_impl.cc.
	if actual := extensionType(config); !slices.ContainsFunc(source.GetTypeUrls(), func(url string) bool { return typeName(url) == actual }) {
		out.Problem = problemf(name, "extension configuration %s has type %q, which is not in the filter's type_urls", name, actual)
	}
	return out
}

// subscriptions returns a listener's filters that have config_discovery, by name.
func (c *Checker) subscriptions(l *listenerv3.Listener) map[string]filter {
	if known, cached := c.subscribers[l]; cached {
		return known
	}
	out := map[string]filter{}
	add := func(f filter) {
		if f.GetConfigDiscovery() != nil {
			out[f.GetName()] = f
		}
	}
	for _, chain := range append(slices.Clip(l.GetFilterChains()), l.GetDefaultFilterChain()) {
		for _, f := range chain.GetFilters() {
			add(f)
			if manager := (&hcmv3.HttpConnectionManager{}); f.GetTypedConfig().MessageIs(manager) && f.GetTypedConfig().UnmarshalTo(manager) == nil {
				for _, h := range manager.GetHttpFilters() {
					add(h)
				}
			}
		}
	}
	if c.subscribers == nil {
		c.subscribers = map[*listenerv3.Listener]map[string]filter{}
	}
	c.subscribers[l] = out
	return out
}
