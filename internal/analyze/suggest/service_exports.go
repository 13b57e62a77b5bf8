package suggest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// serviceExports restricts the costly public services that at most half of the namespaces use:
// those that cause many pushes, and large headless Services.
func (a *advisor) serviceExports(users map[string]map[string]bool) (out []candidate) {
	namespaces := map[string]bool{}
	for _, c := range a.allClients() {
		namespaces[c.namespace] = true
	}
	refs := a.prices.costliest()
	for _, cost := range a.current.Audit.Services {
		if cost.Headless && cost.Ref.Kind == "Service" && a.significant(cost.Total) && !slices.Contains(refs, cost.Ref) {
			refs = append(refs, cost.Ref)
		}
	}
	for _, ref := range refs {
		others, ok := a.clientNamespaces(ref, users)
		if !ok || 2*len(others) > len(namespaces) || len(out) == maxExportNotes {
			continue
		}
		snap := withOwnServices(a.snap)
		subject := refText(ref)
		if slices.ContainsFunc(a.servicesOf(ref), func(svc *mesh.Service) bool { return svc.Kubernetes && svc.Headless() }) {
			subject = "headless " + subject
		}
		out = append(out, candidate{Note{
			Kind: ExportTo, name: "exportTo on " + ref.Namespace + "/" + ref.Name,
			Title: "Export " + subject + " only to its clients",
			Steps: []string{exportService(snap, ref, others)},
			Risk:  exportRisk(ref),
		}, snap})
	}
	return out
}

func exportRisk(ref result.Ref) string {
	place := "exportTo"
	if ref.Kind == "Service" {
		place = "the exportTo annotation"
	}
	return "Before a client in another namespace can use the service, you must add that namespace to " + place + "."
}

// servicesOf returns the services that a Service or ServiceEntry defines, for each revision.
func (a *advisor) servicesOf(ref result.Ref) []*mesh.Service {
	if a.defined == nil {
		a.defined = map[result.Ref][]*mesh.Service{}
		for _, view := range a.views {
			for _, svc := range view.Services {
				a.defined[svc.Ref] = append(a.defined[svc.Ref], svc)
			}
		}
	}
	return a.defined[ref]
}

// clientNamespaces returns the other namespaces that need a Service or ServiceEntry.
// It reports false unless the resource is public and can be restricted.
func (a *advisor) clientNamespaces(ref result.Ref, users map[string]map[string]bool) (others []string, ok bool) {
	namespaces := map[string]bool{}
	for _, svc := range a.servicesOf(ref) {
		isPublic := slices.ContainsFunc(a.views, func(view *mesh.View) bool { return slices.Contains(view.EffectiveExportTo(svc), "*") })
		isAssumed := svc.Annotations[snapshot.AssumedAnnotation] == "true" || svc.Entry != nil && svc.Entry.Placeholder()
		if !isPublic || isAssumed || a.routedFromElsewhere(svc.Host) || a.views[0].LeadsToIstiod(svc) {
			return nil, false
		}
		maps.Copy(namespaces, users[svc.Host])
	}
	for _, namespace := range a.unboundedNamespaces() {
		namespaces[namespace] = true
	}
	delete(namespaces, ref.Namespace)
	key := inventory.KeyOf(ref)
	isWritten := snapshot.Find(a.snap.Services, key) != nil || snapshot.Find(a.snap.ServiceEntries, key) != nil
	return sortedKeys(namespaces), isWritten && len(a.servicesOf(ref)) > 0
}

// withOwnServices returns a copy of a snapshot whose Services and ServiceEntries can be replaced.
func withOwnServices(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := *snap
	out.Services = slices.Clone(snap.Services)
	out.ServiceEntries = slices.Clone(snap.ServiceEntries)
	return &out
}

// exportService restricts a Service or ServiceEntry to its own and some other namespaces, and returns the instruction for doing so.
func exportService(snap *snapshot.Snapshot, ref result.Ref, others []string) string {
	exportTo := append([]string{"."}, others...)
	if service := snapshot.Find(snap.Services, inventory.KeyOf(ref)); service != nil {
		return annotate(&service.Meta, exportToAnnotation, exportTo)
	}
	entry := snapshot.Find(snap.ServiceEntries, inventory.KeyOf(ref))
	entry.Spec = entry.Spec.DeepCopy()
	entry.Spec.ExportTo = exportTo
	return exportStep(ref, exportTo)
}

func exportStep(ref result.Ref, exportTo []string) string {
	return fmt.Sprintf(`Set exportTo: ["%s"] in %s.`, strings.Join(exportTo, `", "`), refText(ref))
}
