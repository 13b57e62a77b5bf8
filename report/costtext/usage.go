package costtext

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
)

// Figures returns the labeled lines below the headline, without those that do not apply.
func Figures(a *result.Audit) []textui.Note {
	lines := []textui.Note{
		{Label: "Average proxy", Text: averageProxy(a)},
		{Label: "Unused", Text: unusedServices(a)},
		{Label: "Scoped", Text: scopedSidecars(a)},
		{Label: "Measured", Text: measuredMemory(a.Proxies)},
		{Label: "Istio", Text: ControlPlanes(&a.Mesh)},
	}
	return slices.DeleteFunc(lines, func(line textui.Note) bool { return line.Text == "" })
}

// MeanBytes returns the size of one connection.
func MeanBytes(t result.Totals) int64 { return t.Bytes / int64(max(t.Connections, 1)) }

func averageProxy(a *result.Audit) string {
	text := "receives " + textui.Bytes(MeanBytes(a.Mesh.Totals))
	if n := a.MeanServices(); n > 0 { // an older saved report has no counts
		text += " and " + textui.Number(n) + " of " + textui.Count(a.Mesh.Services, "service", "services")
	}
	if used := MeanUsed(a); used != "" {
		text += ", and is known to use " + used
	}
	return text
}

// MeanUsed returns the number of services that the average proxy is known to use, or "" without current traffic data.
func MeanUsed(a *result.Audit) string {
	u := a.Usage
	switch {
	case u == nil || u.Proxies == 0:
		return ""
	case u.Used > 0 && u.Used < u.Proxies:
		return "fewer than 1"
	}
	return textui.Number((u.Used + u.Proxies/2) / u.Proxies)
}

// UsageLimitation states which proxies MeanUsed omits. It is empty if there are none.
func UsageLimitation(a *result.Audit) string {
	u := a.Usage
	switch {
	case u == nil || u.Proxies+u.Uncovered == 0:
		return ""
	case u.Proxies == 0:
		return "No current traffic data shows how many services the average proxy uses."
	}
	const subject = "The average number of used services omits "
	uncovered := textui.Count(u.Uncovered, "proxy", "proxies") + " that the traffic data does not cover."
	hasAmbientProxies := u.Proxies+u.Uncovered < a.RunningProxies()
	switch {
	case hasAmbientProxies && u.Uncovered > 0:
		return subject + "ztunnels, waypoints and " + uncovered
	case hasAmbientProxies:
		return subject + "ztunnels and waypoints."
	case u.Uncovered > 0:
		return subject + uncovered
	}
	return ""
}

// HasScopedCount reports whether the mesh has sidecars, and its Sidecar resources were read.
func HasScopedCount(a *result.Audit) bool {
	return a.Costs != nil && a.Costs.Sidecars > 0 && !livecluster.IsUnread(a.Gaps, "Sidecar")
}

func scopedSidecars(a *result.Audit) string {
	if !HasScopedCount(a) {
		return ""
	}
	verb := " have"
	if a.Costs.Scoped == 1 || a.Costs.Sidecars == 1 {
		verb = " has"
	}
	return textui.Number(a.Costs.Scoped) + " of " + textui.Count(a.Costs.Sidecars, "sidecar", "sidecars") + verb + " a Sidecar resource"
}
