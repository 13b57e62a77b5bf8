package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// MemoryCaveat says what the memory estimates of a mesh leave out.
func MemoryCaveat(m *result.MeshInfo) string {
	text := "Memory estimates exclude the agent, Istio's metrics and traffic."
	if m.Assumed == m.Proxies {
		text += " If these manifests are only part of the mesh, add the rest with --on."
	}
	return text
}

// memoryCell is "-" for a proxy or service without an estimate.
func memoryCell(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return textui.Memory(bytes)
}

func printProxyMemory(w *textui.Printer, a *result.Audit, m result.ProxyMemory) {
	if m.StartBytes == 0 {
		return
	}
	assumed := map[bool]string{true: " (assumed)"}
	text := fmt.Sprintf("Memory: %s after start-up, %s after a mesh-wide change, with %s%s", textui.Memory(m.StartBytes),
		textui.Memory(m.PeakBytes), count(m.Workers, "worker", "workers"), assumed[m.WorkersAssumed])
	if m.LimitBytes > 0 {
		text += "; limit " + textui.Memory(m.LimitBytes) + assumed[m.LimitAssumed]
	}
	w.Text(text + ". " + MemoryCaveat(&a.Mesh))
}

func signedMemory(bytes int64) string {
	if bytes > 0 {
		return "+" + textui.Memory(bytes)
	}
	return textui.Memory(bytes)
}

// memoryChangeText is empty unless the total or one proxy changes by at least 1%.
func memoryChangeText(m result.MemoryChange) string {
	most := m.MostPercent
	if total := m.Total.Percent(); max(total, -total, most.Bytes.Percent()) < 1 {
		return ""
	}
	text := "Proxy memory: " + signedMemory(m.Total.Delta()) + " total (" + percent(m.Total.Percent()) + ")"
	if most.Bytes.Percent() >= 1 {
		text += fmt.Sprintf("; %s grows most, from %s to %s", most.Workload, textui.Memory(most.Bytes.Base), textui.Memory(most.Bytes.Head))
	}
	return text
}

// failsOnlyOnMemory reports whether all --fail-on conditions that match are about memory. The report then starts with it.
func failsOnlyOnMemory(d *result.Diff) bool {
	failed := slices.DeleteFunc(slices.Clone(d.Gates), func(g result.Gate) bool { return g.Result != result.GateFailed })
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(g result.Gate) bool { return !strings.HasPrefix(g.Condition, "memory>") })
}
