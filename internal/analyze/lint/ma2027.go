package lint

import (
	"slices"
	"strings"

	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// istiod uses the oldest Telemetry resource without a selector in each namespace, and the namespace's log providers replace
// those of the mesh (Istio pilot/pkg/model/telemetry.go).
var telemetryOverridden = &Rule{
	ID: "MA2027", Name: "telemetry-overridden", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Telemetry", "ConfigMap"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			if view.Policies != nil {
				p.checkNamespaceTelemetries(view)
			}
		}
	},
}

func (p *Pass) checkNamespaceTelemetries(view *mesh.View) {
	hasFullLogs := logsWholeMesh(view)
	applied := map[string]string{}                // by namespace
	for _, t := range view.Policies.Telemetries { // oldest first
		if !scope.IsNamespaceWide(t.Spec) {
			continue
		}
		if first := applied[t.Namespace]; first != "" {
			p.Report(result.Finding{
				Object: t.Ref(), Field: "spec", Message: "namespace " + t.Namespace + " has several Telemetry resources without a selector",
				Cause: "istiod uses only the oldest. Merge this resource with Telemetry " + t.Namespace + "/" + first + ".",
			})
			continue
		}
		applied[t.Namespace] = t.Name
		logs := t.Spec.GetAccessLogging()
		if hasFullLogs && len(logs) == 1 && logsOnlyPassthrough(logs[0]) {
			p.Report(result.Finding{
				Object: t.Ref(), Field: "spec.accessLogging", Message: "the passthrough log setting replaces the mesh-wide access logs",
				Cause: "Its proxies log no other outbound traffic. Remove the setting, because full logs also show passthrough traffic.",
			})
		}
	}
}

// logsOnlyPassthrough recognizes the filter of suggest --access-logs.
func logsOnlyPassthrough(l *telemetry.AccessLogging) bool {
	expression := l.GetFilter().GetExpression()
	return strings.HasPrefix(expression, "xds.route_name == 'block_all' ||") && strings.Contains(expression, "'PassthroughCluster'")
}

// logsWholeMesh reports mesh-wide access logs for more outbound traffic than passthrough.
func logsWholeMesh(view *mesh.View) bool {
	for _, t := range view.Policies.Telemetries {
		if t.Namespace != view.RootNamespace || !scope.IsNamespaceWide(t.Spec) {
			continue
		}
		logs := slices.DeleteFunc(slices.Clone(t.Spec.GetAccessLogging()), func(l *telemetry.AccessLogging) bool {
			return logsOnlyPassthrough(l) || l.GetMatch().GetMode() == telemetry.WorkloadMode_SERVER
		})
		if len(logs) > 0 {
			return slices.ContainsFunc(logs, func(l *telemetry.AccessLogging) bool { return !l.GetDisabled().GetValue() })
		}
		break
	}
	config := view.Config
	return config.GetAccessLogFile() != "" || config.GetEnableEnvoyAccessLogService() ||
		len(config.GetDefaultProviders().GetAccessLogging()) > 0
}
