package install

import (
	"cmp"
	"fmt"
	"regexp"
)

// profiles contains the settings of Istio's manifests/helm-profiles that affect an audit.
var profiles = map[string]string{
	"": "", "stable": "", "openshift": "",
	"ambient": ambientProfile, "openshift-ambient": ambientProfile,
	"preview": `meshConfig: {defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}}}`,
	"remote":  `istiodRemote: {enabled: true}`,
	"demo": `
pilot: {autoscaleEnabled: false, traceSampling: 100, resources: {requests: {cpu: 10m, memory: 100Mi}}}
global: {proxy: {resources: {requests: {cpu: 10m, memory: 40Mi}}}}
meshConfig:
  accessLogFile: /dev/stdout
  extensionProviders:
  - {name: otel, envoyOtelAls: {service: opentelemetry-collector.observability.svc.cluster.local, port: 4317}}
  - {name: skywalking, skywalking: {service: tracing.istio-system.svc.cluster.local, port: 11800}}
  - {name: otel-tracing, opentelemetry: {service: opentelemetry-collector.observability.svc.cluster.local, port: 4317}}
  - {name: jaeger, opentelemetry: {service: jaeger-collector.istio-system.svc.cluster.local, port: 4317}}
gateways:
  istio-egressgateway: {autoscaleEnabled: false}
  istio-ingressgateway:
    autoscaleEnabled: false
    ports:
    - {name: status-port, port: 15021, targetPort: 15021}
    - {name: http2, port: 80, targetPort: 8080}
    - {name: https, port: 443, targetPort: 8443}
    - {name: tcp, port: 31400, targetPort: 31400}
    - {name: tls, port: 15443, targetPort: 15443}
`,
}

const ambientProfile = `
global: {variant: distroless}
pilot: {env: {PILOT_ENABLE_AMBIENT: "true"}}
cni: {ambient: {enabled: true}}
meshConfig:
  defaultConfig: {proxyMetadata: {ISTIO_META_ENABLE_HBONE: "true"}}
  serviceScopeConfigs:
  - {scope: GLOBAL, servicesSelector: {matchExpressions: [{key: istio.io/global, operator: In, values: ["true"]}]}}
`

// enabledSince lists the istiod features that each minor version turned on. An earlier compatibilityVersion turns them off.
// Source: files/profile-compatibility-version-*.yaml in the istiod charts of 1.24 and 1.26 to 1.31.
var enabledSince = map[uint64][]string{
	24: {
		"ENABLE_INBOUND_RETRY_POLICY", "EXCLUDE_UNSAFE_503_FROM_DEFAULT_RETRY", "PREFER_DESTINATIONRULE_TLS_FOR_EXTERNAL_SERVICES",
		"ENABLE_ENHANCED_DESTINATIONRULE_MERGE", "PILOT_UNIFIED_SIDECAR_SCOPE",
	},
	25: {"PILOT_ENABLE_IP_AUTOALLOCATE"},
	27: {"ENABLE_NATIVE_SIDECARS"},
	28: {"DISABLE_SHADOW_HOST_SUFFIX", "PILOT_SPAWN_UPSTREAM_SPAN_FOR_GATEWAY"},
	29: {"DISABLE_TRACK_REMAINING_CB_METRICS"},
	30: {"PILOT_SIDECAR_PICK_BEST_SERVICE_NAMESPACE"},
	31: {"PILOT_ENABLE_STRICT_GATEWAY_MERGING", "PILOT_AUTO_SEND_UNHEALTHY_ENDPOINTS"},
}

// effectiveValues merges the chart's defaults, the profile, the compatibility version and the user's values, in that order.
func (c *chart) effectiveValues(defaults string) (tree, error) {
	if err := requireMaps(c.values, "meshConfig", "global", "pilot", "env", "pilot.env", "labels", "service"); err != nil {
		return nil, err
	}
	name := cmp.Or(text(c.values, "profile"), text(c.values, "global.profile"))
	definition, known := profiles[name]
	if !known && name != "default" {
		return nil, fmt.Errorf("unknown Istio installation profile %q", name)
	}
	profile := merge(mustParse(definition))
	if compatible := text(c.values, "compatibilityVersion"); compatible != "" {
		if err := checkCompatibility(compatible, c.version); err != nil {
			return nil, err
		}
		if compatible == "1.30" { // unlike the profiles for 1.28 and 1.29
			set(profile, "pilot.env.PILOT_SPAWN_UPSTREAM_SPAN_FOR_GATEWAY", "false")
		}
		for minor, features := range enabledSince {
			for _, feature := range features {
				if minorOf(compatible) < minor && minor <= minorOf(c.version) {
					set(profile, "pilot.env."+feature, "false")
				}
			}
		}
	}
	// Charts before 1.24 keep their defaults under "defaults", where users could override them.
	overridden := merge(subtree(c.values, "defaults"), subtree(c.values, "_internal_defaults_do_not_set"))
	return merge(mustParse(defaults), overridden, profile, c.values), nil
}

var minorVersion = regexp.MustCompile(`^1\.\d\d$`)

// checkCompatibility rejects a compatibilityVersion for which a chart has no profile, as the chart does. Until 1.28, charts
// had profiles for the three previous versions. Later charts keep those since 1.25.
func checkCompatibility(compatible, version string) error {
	const firstListed, oldestKept, kept = 24, 25, 3
	minor, own := minorOf(compatible), minorOf(version)
	if version == "" || own < firstListed {
		return nil
	}
	oldest := min(own-kept, oldestKept)
	if !minorVersion.MatchString(compatible) || minor < oldest || minor >= own {
		return fmt.Errorf(`unknown compatibilityVersion %q: Istio %s supports "1.%d" to "1.%d"`, compatible, version, oldest, own-1)
	}
	return nil
}
