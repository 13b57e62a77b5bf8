package costtext

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// measuredMemory compares the measured proxies with their estimates. It is empty if no proxy was measured.
func measuredMemory(proxies []result.Proxy) string {
	var count int
	var measured, estimated int64
	for i := range proxies {
		if m := &proxies[i].Memory; m.MeasuredBytes > 0 {
			count++
			measured += m.MeasuredBytes
			estimated += m.StartBytes
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%s used up to %s in the last hour, compared with an estimate of %s",
		textui.Count(count, "measured proxy", "measured proxies"), textui.Memory(measured), textui.Memory(estimated))
}

// A container is far above its estimate if it exceeds both bounds. The margin allows for the agent, and for ordinary metrics and traffic.
const (
	excessFactor = 3
	excessMargin = 128 << 20
)

// excess returns the measured memory above the estimated peak, or 0 if the difference is ordinary.
func excess(m *result.ProxyMemory) int64 {
	peak := max(m.StartBytes, m.PeakBytes)
	if peak == 0 || m.MeasuredBytes < max(excessFactor*peak, peak+excessMargin) {
		return 0
	}
	return m.MeasuredBytes - peak
}

// ScopingHelps is false if most of the measured memory has another cause than configuration.
func ScopingHelps(proxies []result.Proxy) bool {
	var measured, unexplained int64
	for i := range proxies {
		measured += proxies[i].Memory.MeasuredBytes
		unexplained += excess(&proxies[i].Memory)
	}
	return 2*unexplained <= measured
}

// UnexplainedMemory describes the proxies that use far more memory than their configuration needs. It is empty if there are none.
func UnexplainedMemory(proxies []result.Proxy) string {
	worst := &result.Proxy{}
	count := 0
	for i := range proxies {
		bytes := excess(&proxies[i].Memory)
		if bytes > 0 {
			count++
		}
		if bytes > excess(&worst.Memory) {
			worst = &proxies[i]
		}
	}
	if count == 0 {
		return ""
	}
	causes := "metrics with many label values, many open connections, buffered requests, Wasm or Lua filters, and leaks. " +
		"Check /stats and /memory on Envoy's admin port. To limit metrics, remove labels with tagOverrides in a Telemetry resource, " +
		"or expire unused series with the pod annotation sidecar.istio.io/statsEvictionInterval"
	if worst.Memory.Workers == 0 {
		causes = "many open connections, metrics for many short-lived workloads, and leaks. Check ztunnel's metrics and Istio's release notes"
	}
	return fmt.Sprintf("configuration does not explain the memory of %s. %s/%s uses %s, but its configuration needs about %s. "+
		"Reducing the configuration will not free the difference. The usual causes are %s.", textui.Count(count, "proxy", "proxies"),
		worst.Namespace, worst.Name, textui.Memory(worst.Memory.MeasuredBytes), textui.Memory(worst.Memory.StartBytes), causes)
}
