package placeholder

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

var (
	// unmodeledFlags can affect traffic, but the model does not read them (Istio pilot/pkg/features).
	unmodeledFlags = []string{
		"AMBIENT_ENABLE_MULTI_NETWORK_INGRESS", "BLOCKED_CIDRS_IN_JWKS_URIS", "CA_TRUSTED_NODE_ACCOUNTS",
		"ENABLE_GATEWAY_API_INFERENCE_EXTENSION", "ENABLE_MCS_AUTO_EXPORT", "ENABLE_MCS_CLUSTER_LOCAL", "ENABLE_MCS_HOST",
		"ENABLE_MCS_SERVICE_DISCOVERY", "ENABLE_SELECTOR_BASED_K8S_GATEWAY_POLICY", "EXTERNAL_ISTIOD", "ISTIOD_CUSTOM_HOST",
		"ISTIO_MULTIROOT_MESH", "JWKS_RESOLVER_INSECURE_SKIP_VERIFY", "PILOT_DRAINING_LABEL", "PILOT_IGNORE_RESOURCES",
		"PILOT_INCLUDE_RESOURCES", "RESOLVE_HOSTNAME_GATEWAYS",
		// Only earlier versions have these.
		"ENABLE_AUTO_SNI", "ENABLE_EXTERNAL_NAME_ALIAS", "ENABLE_RESOLUTION_NONE_TARGET_PORT", "VERIFY_CERTIFICATE_AT_CLIENT",
	}
	// sharedVariables are read by istiod, but also by gateways or applications.
	sharedVariables  = []string{"CLUSTER_ID", "ISTIO_DUAL_STACK", "REVISION"}
	runtimeVariables = []string{"AUTOMEMLIMIT", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GOTRACEBACK", "TZ"}
	pushRateFlags    = []string{
		"PILOT_DEBOUNCE_AFTER", "PILOT_DEBOUNCE_MAX", "PILOT_ENABLE_EDS_DEBOUNCE", "PILOT_MAX_REQUESTS_PER_SECOND", "PILOT_PUSH_THROTTLE",
	}
)

// identifiesIstiod reports whether only istiod is known to read an environment variable.
func identifiesIstiod(name string) bool {
	isKnown := snapshot.IstiodVariables[name] || slices.Contains(unmodeledFlags, name)
	return isKnown && !slices.Contains(sharedVariables, name) && !slices.Contains(runtimeVariables, name)
}

// mayAffectTraffic is false for the variables of istiod that are known to change no proxy's configuration.
func mayAffectTraffic(version mesh.Version, name string) bool {
	if slices.Contains(runtimeVariables, name) || slices.Contains(pushRateFlags, name) {
		return false
	}
	isClassified := strings.HasPrefix(name, "PILOT_") || strings.HasPrefix(name, "ENABLE_") // by FlagsOf
	return snapshot.IstiodVariables[name] || !isClassified || len(mesh.FlagsOf(version, map[string]string{name: ""}).Unknown) > 0
}
