package costtext

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// UnusedAdvice accompanies the marks of unused services. Hiding all of them would break clients that the data lacks.
func UnusedAdvice(a *result.Audit) string {
	const warning = "Clients without a proxy might need an unused Service. "
	if isMostlyZtunnels(a) { // they ignore Sidecars and exportTo
		return warning + "Only discoverySelectors hide it from ztunnel."
	}
	return warning + "Use suggest to find what is safe to hide."
}

// isMostlyZtunnels reports whether ztunnels receive more configuration than sidecars do.
func isMostlyZtunnels(a *result.Audit) bool {
	bytesByKind := map[string]int64{}
	for i := range a.Groups {
		g := &a.Groups[i]
		bytesByKind[g.Kind] += int64(g.Proxies) * g.Bytes.Total
	}
	return bytesByKind[result.Ztunnel] > bytesByKind[result.Sidecar]
}

// HasUnused reports whether any service is marked as unused.
func HasUnused(a *result.Audit) bool { return a.Usage != nil && a.Usage.UnusedServices > 0 }

// UnusedResources is the table cell for a resource, or for several merged ones.
func UnusedResources(r *result.ResourceCost) string {
	if r.Unused > 0 && r.Merged > 0 {
		return textui.Number(r.Unused) + " of " + textui.Number(r.Merged)
	}
	return UnusedService(r.Unused > 0)
}

// UnusedService is the table cell for one service. It never says "no", because the use of an unmarked service can be unknown.
func UnusedService(isUnused bool) string {
	if isUnused {
		return "yes"
	}
	return "-"
}

// UnusedShare states the share of the unused services, and who might use them after all. It requires HasUnused.
func UnusedShare(a *result.Audit) string {
	text := Share(a.Usage.UnusedBytes, a.Mesh.Totals.Bytes) + " of the bytes"
	if n := a.Usage.PossibleClients; n > 0 {
		object := "them"
		if a.Usage.UnusedServices == 1 {
			object = "it"
		}
		text += " (" + textui.Count(n, "pod", "pods") + " without enough data might use " + object + ")"
	}
	return text
}

// NotMarked states why all or some of the unused services have no mark. It can be empty.
func NotMarked(a *result.Audit) string {
	switch {
	case a.Usage == nil || a.Usage.NotMarked == "":
		return ""
	case HasUnused(a):
		return "Some services are not marked as unused, because " + a.Usage.NotMarked + "."
	}
	return "Unused services are not marked, because " + a.Usage.NotMarked + "."
}

// unusedServices states how many services no proxy uses, or why that is unknown. It can be empty.
func unusedServices(a *result.Audit) string {
	u := a.Usage
	switch {
	case u == nil || !HasUnused(a) && u.NotMarked == "":
		return ""
	case !HasUnused(a):
		return "not marked, because " + u.NotMarked
	}
	text := textui.Count(u.UnusedServices, "service", "services") + ", " + UnusedShare(a)
	if u.NotMarked != "" {
		text += ". More are not marked, because " + u.NotMarked + "."
	}
	return text
}
