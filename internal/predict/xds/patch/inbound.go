package patch

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// KeepsWorkloadNames reports whether patches keep every inbound filter chain, with the tracing settings and routes that name
// the workload. Such patches have the same effect on workloads that differ only in their names.
func (b *Patcher) KeepsWorkloadNames(e *Set) bool {
	const inbound = networking.EnvoyFilter_SIDECAR_INBOUND
	applies := func(p *Patch) bool { return p.in(inbound) }
	if e.ChangeRoutes(inbound) || slices.ContainsFunc(e.Of(networking.EnvoyFilter_LISTENER), applies) ||
		slices.ContainsFunc(e.Of(networking.EnvoyFilter_FILTER_CHAIN), applies) {
		return false
	}
	return !slices.ContainsFunc(e.Of(networking.EnvoyFilter_NETWORK_FILTER), func(p *Patch) bool {
		return applies(p) && !b.keepsTracingAndRoutes(p)
	})
}

func (b *Patcher) keepsTracingAndRoutes(p *Patch) bool {
	if p.Operation == networking.EnvoyFilter_Patch_REMOVE || p.Operation == networking.EnvoyFilter_Patch_REPLACE {
		return false
	}
	value, _ := b.Value(p).(*listenerv3.Filter)
	manager := &hcmv3.HttpConnectionManager{}
	isManager := value.GetTypedConfig().MessageIs(manager)
	if !p.merges() {
		return !isManager && value.GetName() != envoy.ConnectionManager
	}
	if renames := value.GetName() != "" && value.GetName() != filterMatch(p).GetName(); renames {
		return false
	}
	if !isManager {
		return true
	}
	err := value.GetTypedConfig().UnmarshalTo(manager)
	return err == nil && manager.GetTracing() == nil && manager.GetRouteSpecifier() == nil
}
