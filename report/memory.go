package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// MemoryCaveat says what the memory estimates of a mesh leave out.
func MemoryCaveat(m *result.MeshInfo) string {
	text := memoryExclusions(m)
	if m.Assumed == m.Proxies {
		text += " If these manifests are only part of the mesh, add the rest with --on."
	}
	return text
}

func memoryExclusions(m *result.MeshInfo) string {
	text := "Memory estimates exclude the agent, Istio's metrics and traffic."
	if m.ZtunnelOmitted {
		text += " ztunnel is not in the input, so it is not estimated."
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

const unpricedFilters = "the unknown memory of Wasm or native filter modules"

func printUnpricedFilters(w *textui.Printer, a *result.Audit) {
	if slices.ContainsFunc(a.Proxies, func(p result.Proxy) bool { return p.Memory.UnpricedFilters }) {
		w.Text("The estimates exclude " + unpricedFilters + ".")
	}
}

func printProxyMemory(w *textui.Printer, a *result.Audit, m result.ProxyMemory) {
	if m.StartBytes == 0 {
		return
	}
	assumed := map[bool]string{true: " (assumed)"}
	text := fmt.Sprintf("Memory: %s after start-up, %s after a mesh-wide change, with %s%s", textui.Memory(m.StartBytes),
		textui.Memory(m.PeakBytes), count(m.Workers, "worker", "workers"), assumed[m.WorkersAssumed])
	if m.Workers == 0 {
		text = fmt.Sprintf("Memory: %s when idle, %s during start-up, with %s on the node%s", textui.Memory(m.StartBytes),
			textui.Memory(m.PeakBytes), count(int(m.LocalPods), "ambient pod", "ambient pods"), assumed[m.PerNode])
	}
	if m.LimitBytes > 0 {
		text += "; limit " + textui.Memory(m.LimitBytes) + assumed[m.LimitAssumed]
	}
	w.Text(text + ". " + MemoryCaveat(&a.Mesh))
	if m.UnpricedFilters {
		w.Text("The estimate also excludes " + unpricedFilters + ".")
	}
	if m.MeasuredBytes > 0 {
		w.Text("Measured memory: " + textui.Memory(m.MeasuredBytes) + ", the istio-proxy container's highest usage in the last hour.")
	}
}

func signedMemory(bytes int64) string {
	if bytes > 0 {
		return "+" + textui.Memory(bytes)
	}
	return textui.Memory(bytes)
}

// memoryChangeText is empty unless the change is a migration, adds an unpriced filter, or the total or one proxy changes by at least 1%.
func memoryChangeText(m result.MemoryChange) string {
	most := m.MostPercent
	if total := m.Total.Percent(); max(total, -total, most.Bytes.Percent()) < 1 && !isMigration(m.Ambient) && m.NewlyUnpriced == 0 {
		return ""
	}
	a := cmp.Or(m.Ambient, &result.AmbientChange{})
	text := "Proxy memory: " + netChange(m.Total, a.Ztunnels.MemoryBytes, a, signedMemory)
	if m.BaseIsAssumed && !isMigration(m.Ambient) {
		text = "Proxy memory: " + signedMemory(m.Total.Delta()) + " total"
	}
	before, after := textui.Memory(most.Bytes.Base), textui.Memory(most.Bytes.Head)
	if most.Bytes.Percent() >= 1 && before != after {
		text += fmt.Sprintf("; %s grows most, from %s to %s", most.Workload, before, after)
	}
	if m.NewlyUnpriced > 0 {
		text += "; this excludes " + unpricedFilters + " on " + count(m.NewlyUnpriced, "proxy", "proxies")
	}
	return text
}

// netChange describes the change of a total. It has no percentage unless the total includes every ztunnel.
func netChange(total, ztunnels result.Growth, a *result.AmbientChange, format func(int64) string) string {
	text := format(total.Delta()) + " total"
	switch {
	case a.ZtunnelOmitted:
		return text + " (ztunnel is not estimated)"
	case a.PerNode && ztunnels.Delta() == total.Delta():
		return format(total.Delta()) + " per node for ztunnel"
	case a.PerNode && ztunnels.Delta() != 0:
		return format(total.Delta()-ztunnels.Delta()) + " total for Envoy, " + format(ztunnels.Delta()) + " per node for ztunnel"
	case a.PerNode, total.Base == 0:
		return text
	}
	return text + " (" + percent(total.Percent()) + ")"
}

// isMigration reports whether a mesh with ambient mode gains or loses sidecars, waypoints or ztunnels.
func isMigration(a *result.AmbientChange) bool {
	return a != nil && (a.Sidecars.Proxies.Delta() != 0 || a.Waypoints.Proxies.Delta() != 0 || a.Ztunnels.Proxies.Delta() != 0)
}

// migrationCosts returns a sentence for each kind of proxy that a migration affects.
func migrationCosts(m result.MemoryChange) (lines []string) {
	a := m.Ambient
	if !isMigration(a) {
		return nil
	}
	add := func(kind string, t result.ProxyTotals, perNode bool) {
		n, action := t.Proxies.Delta(), " added"
		switch {
		case n < 0:
			n, action = -n, " removed"
		case n == 0 && t.MemoryBytes.Delta() == 0 && t.Bytes.Delta() == 0:
			return
		case n == 0:
			n, action = t.Proxies.Head, " changed"
		}
		if perNode {
			action += " on each node"
		}
		lines = append(lines, fmt.Sprintf("%s%s: %s of memory, %s of configuration.", count(int(n), kind, kind+"s"), action,
			signedMemory(t.MemoryBytes.Delta()), signed(t.Bytes.Delta())))
	}
	add("sidecar", a.Sidecars, false)
	add("ztunnel", a.Ztunnels, a.PerNode)
	add("waypoint", a.Waypoints, false)
	add("gateway", a.Gateways, false)
	if a.PerNode && a.Ztunnels.Proxies.Delta() != 0 {
		lines = append(lines, "The number of nodes is unknown. For the net change, add a cluster snapshot with --on.")
	}
	return lines
}

func (w *diffWriter) memory() {
	heading := memoryChangeText(w.view.Summary.Memory)
	if heading == "" {
		return
	}
	p := w.Section(heading + w.suffix)
	for _, line := range migrationCosts(w.view.Summary.Memory) {
		p.Text(line)
	}
}

// failsOnlyOnMemory reports whether all --fail-on conditions that match are about memory. The report then starts with it.
func failsOnlyOnMemory(d *result.Diff) bool {
	failed := slices.DeleteFunc(slices.Clone(d.Gates), func(g result.Gate) bool { return g.Result != result.GateFailed })
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(g result.Gate) bool { return !strings.HasPrefix(g.Condition, "memory>") })
}
