package calls

import (
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// upgradeAllowed is false if the request asks for a protocol upgrade that neither the route nor the listener enables
// (Envoy conn_manager_impl.cc).
func upgradeAllowed(hcm *hcmv3.HttpConnectionManager, route *routev3.Route, r *request) bool {
	protocol := r.upgrade()
	if protocol == "" {
		return true
	}
	for _, config := range route.GetRoute().GetUpgradeConfigs() {
		if strings.EqualFold(config.GetUpgradeType(), protocol) {
			return config.GetEnabled() == nil || config.GetEnabled().GetValue()
		}
	}
	for _, config := range hcm.GetUpgradeConfigs() {
		if strings.EqualFold(config.GetUpgradeType(), protocol) {
			return config.GetEnabled() == nil || config.GetEnabled().GetValue()
		}
	}
	return false
}
