package suggest

import (
	"fmt"
	"slices"

	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// LogSetting is a Telemetry setting that logs only passthrough and black hole traffic, so that the logs name omitted hosts.
type LogSetting struct {
	Object result.Ref `json:"object"`
	// True if the Telemetry resource exists. A namespace can have only one without a selector.
	Update bool `json:"update"`
	// The manifest of a new resource, or a merge patch for the existing one.
	YAML string `json:"yaml"`
}

// passthroughLogging also matches a route, because REGISTRY_ONLY answers HTTP requests without selecting a cluster.
const passthroughLogging = `spec:
  accessLogging:
  - providers: [{name: envoy}]
    filter:
      expression: xds.route_name == 'block_all' || xds.cluster_name in
        ['PassthroughCluster', 'BlackHoleCluster', 'AllowAnyDynamicDNSCluster']
`

// offerAccessLogs adds the setting where logs are known to be off. Elsewhere, it would replace the full log.
func (a *advisor) offerAccessLogs() {
	mightLog := func(view *mesh.View) bool {
		config := view.Config
		return !scope.MeshConfigKnown(view) || config.GetAccessLogFile() != "" || config.GetEnableEnvoyAccessLogService() ||
			len(config.GetDefaultProviders().GetAccessLogging()) > 0
	}
	namespaces := map[string]bool{}
	for _, t := range a.targets {
		if t.isScoped() {
			namespaces[t.namespace] = true
		}
	}
	for i := range a.report.Proposals {
		namespaces[a.report.Proposals[i].Object.Namespace] = true
	}
	if len(namespaces) == 0 || slices.ContainsFunc(a.views, mightLog) {
		return
	}
	root := a.views[0].RootNamespace
	meshWide := a.Namespace == ""
	for _, t := range a.config().Telemetries {
		settings := t.Spec.GetAccessLogging()
		enables := slices.ContainsFunc(settings, func(l *telemetry.AccessLogging) bool { return !l.GetDisabled().GetValue() })
		if enables && t.Namespace == root && scope.IsNamespaceWide(t.Spec) {
			return
		}
		if len(settings) > 0 {
			meshWide = false
			delete(namespaces, t.Namespace)
		}
	}
	delete(namespaces, root)
	if meshWide {
		namespaces = map[string]bool{root: true}
	}
	for _, namespace := range sortedKeys(namespaces) {
		a.report.AccessLogs = append(a.report.AccessLogs, a.logSetting(namespace))
	}
}

func (a *advisor) logSetting(namespace string) LogSetting {
	if policies := a.views[0].Policies; policies != nil {
		for _, t := range policies.Telemetries { // the oldest comes first, and applies
			if t.Namespace == namespace && scope.IsNamespaceWide(t.Spec) {
				return LogSetting{Object: t.Ref(), Update: true, YAML: passthroughLogging}
			}
		}
	}
	object := result.Ref{Kind: "Telemetry", Namespace: namespace, Name: "passthrough-logs"}
	header := fmt.Sprintf("apiVersion: telemetry.istio.io/v1\nkind: Telemetry\nmetadata: {name: %s, namespace: %q}\n", object.Name, namespace)
	return LogSetting{Object: object, YAML: header + passthroughLogging}
}
