package suggest

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// minRouteSharePercent is the share of all configuration from which a VirtualService is worth a prediction of the whole mesh.
const minRouteSharePercent = 5

// costlyRoutes returns the resources that cause much of the push traffic or of the configuration.
func (a *advisor) costlyRoutes() []result.Ref {
	refs := a.prices.costliest()
	for _, cost := range a.current.Audit.Costs.Resources {
		if 100*cost.Total >= minRouteSharePercent*a.report.Bytes && !slices.Contains(refs, cost.Object) {
			refs = append(refs, cost.Object)
		}
	}
	return refs
}

// routeExports restricts the public VirtualServices among some resources to the namespaces that use their hosts.
func (a *advisor) routeExports(refs []result.Ref, users map[string]map[string]bool) (out []candidate) {
	for _, ref := range refs {
		if len(out) == maxExportNotes {
			break
		}
		namespaces := a.routeUsers(ref, users)
		snap := *a.snap
		snap.VirtualServices = slices.Clone(snap.VirtualServices)
		vs := snapshot.Find(snap.VirtualServices, snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name})
		if vs == nil || len(namespaces) == 0 {
			continue
		}
		for _, namespace := range a.unboundedNamespaces() {
			namespaces[namespace] = true
		}
		delete(namespaces, vs.Namespace)
		vs.Spec = vs.Spec.DeepCopy()
		vs.Spec.ExportTo = append([]string{"."}, sortedKeys(namespaces)...)
		out = append(out, candidate{Note{
			Kind: ExportTo, name: "exportTo on route " + vs.Namespace + "/" + vs.Name,
			Title: "Export " + refText(ref) + " only to its clients",
			Steps: []string{exportStep(ref, vs.Spec.ExportTo)},
			Risk:  "Clients in other namespaces will bypass these routes until you add their namespace to exportTo.",
		}, &snap})
	}
	return out
}

// routeUsers returns the namespaces that need a VirtualService. It returns none unless the resource is one, and is public.
func (a *advisor) routeUsers(ref result.Ref, users map[string]map[string]bool) map[string]bool {
	namespaces := map[string]bool{}
	for _, view := range a.views {
		i := slices.IndexFunc(view.VirtualServices, func(vs *mesh.VirtualService) bool { return vs.Ref() == ref })
		if i < 0 || ref.Kind != "VirtualService" || !slices.Contains(view.VirtualServices[i].ExportTo, "*") {
			continue
		}
		spec := view.VirtualServices[i].Spec
		namespaces[ref.Namespace] = true
		for host, clients := range users {
			if slices.ContainsFunc(spec.GetHosts(), func(pattern string) bool { return hostname.Overlap(pattern, host) }) {
				maps.Copy(namespaces, clients)
			}
		}
		for _, gateway := range spec.GetGateways() {
			if namespace, _, qualified := strings.Cut(gateway, "/"); qualified {
				if len(a.gateways) == 0 {
					return nil // exportTo must name the namespace of the gateway's pods, which is unknown
				}
				namespaces[namespace] = true
				for _, c := range a.gateways {
					namespaces[c.namespace] = true
				}
			}
		}
	}
	return namespaces
}
