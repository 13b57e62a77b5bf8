package filter

import (
	"slices"

	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ClientMetricDisabledBy returns the Telemetry that keeps a proxy from reporting a metric for its outbound traffic.
// It returns the zero Ref if no Telemetry does.
func ClientMetricDisabledBy(p *mesh.Proxy, metric telemetry.MetricSelector_IstioMetric) (by result.Ref) {
	return metricDisabledBy(p, metric, telemetry.WorkloadMode_CLIENT)
}

// ServerMetricDisabledBy is like ClientMetricDisabledBy, for inbound traffic.
func ServerMetricDisabledBy(p *mesh.Proxy, metric telemetry.MetricSelector_IstioMetric) (by result.Ref) {
	return metricDisabledBy(p, metric, telemetry.WorkloadMode_SERVER)
}

func metricDisabledBy(p *mesh.Proxy, metric telemetry.MetricSelector_IstioMetric, mode telemetry.WorkloadMode) (by result.Ref) {
	b := &Builder{Run: &run.Run{View: p.View}}
	var metrics []*telemetry.Metrics
	if len(p.View.Config.GetDefaultProviders().GetMetrics()) == 0 { // the default of Istio's Helm chart
		metrics = append(metrics, &telemetry.Metrics{Providers: []*telemetry.ProviderRef{{Name: "prometheus"}}})
	}
	for _, applied := range b.telemetries(p, nil) {
		metrics = append(metrics, applied.GetMetrics()...)
		switch {
		case !b.disablesMetric(metrics, metric, mode):
			by = result.Ref{}
		case by.IsZero():
			by = telemetryRef(p.View, applied)
		}
	}
	return by
}

// ClientLogsLimitedBy returns the Telemetry that filters or disables the access logs of a proxy's outbound traffic, if any.
func ClientLogsLimitedBy(p *mesh.Proxy) (by result.Ref) {
	b := &Builder{Run: &run.Run{View: p.View}}
	defaults := p.View.Config.GetDefaultProviders().GetAccessLogging()
	if len(defaults) == 0 { // the mesh configuration might not be in the input
		defaults = []string{"envoy"}
	}
	var levels [][]*telemetry.AccessLogging
	for _, applied := range b.telemetries(p, nil) {
		if len(applied.GetAccessLogging()) == 0 {
			continue
		}
		levels = append(levels, applied.GetAccessLogging())
		merged := mergeLogs(levels, defaults, telemetry.WorkloadMode_CLIENT)
		filtered, disabled := false, len(merged) > 0
		for _, spec := range merged {
			filtered, disabled = filtered || spec.filter.GetExpression() != "", disabled && spec.disabled
		}
		switch {
		case !filtered && !disabled:
			by = result.Ref{}
		case by.IsZero():
			by = telemetryRef(p.View, applied)
		}
	}
	return by
}

func telemetryRef(view *mesh.View, spec *telemetry.Telemetry) result.Ref {
	all := view.Policies.Telemetries
	return all[slices.IndexFunc(all, func(t *snapshot.Config[*telemetry.Telemetry]) bool { return t.Spec == spec })].Ref()
}

func (b *Builder) disablesMetric(
	metrics []*telemetry.Metrics, metric telemetry.MetricSelector_IstioMetric, mode telemetry.WorkloadMode,
) bool {
	providers := b.mergeMetrics(metrics)
	for _, provider := range providers {
		override := provider.modes[mode][metric.String()]
		if !provider.off[mode] && (override == nil || !override.disabled) {
			return false
		}
	}
	return len(providers) > 0
}
