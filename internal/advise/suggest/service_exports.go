package suggest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// costlyServices returns the resources that cause many pushes, and the large headless Services.
func (a *advisor) costlyServices() []result.Ref {
	refs := a.prices.costliest()
	for _, cost := range a.current.Audit.Services {
		if cost.Headless && cost.Ref.Kind == "Service" && a.significant(cost.Total) && !slices.Contains(refs, cost.Ref) {
			refs = append(refs, cost.Ref)
		}
	}
	return refs
}

// serviceExports restricts the public services that at most half of the namespaces use.
func (a *advisor) serviceExports(refs []result.Ref, users map[string]map[string]bool) (out []candidate) {
	namespaces := map[string]bool{}
	for _, c := range a.allClients() {
		namespaces[c.namespace] = true
	}
	isExported := map[result.Ref]bool{}
	for _, ref := range refs {
		if isExported[ref] || len(out) == maxExportNotes {
			continue
		}
		for _, group := range [][]result.Ref{a.withListenerRivals(ref), {ref}} {
			clients, ok := a.clientsOfAll(group, users)
			if !ok || 2*len(otherNamespaces(clients, ref)) > len(namespaces) {
				continue
			}
			out = append(out, a.exportNote(group, clients))
			for _, member := range group {
				isExported[member] = true
			}
			break
		}
	}
	return out
}

// clientsOfAll returns the namespaces that define or need one of the resources. It reports false unless all can be restricted.
func (a *advisor) clientsOfAll(group []result.Ref, users map[string]map[string]bool) (namespaces []string, ok bool) {
	for _, ref := range group {
		others, canRestrict := a.clientNamespaces(ref, users)
		if !canRestrict {
			return nil, false
		}
		namespaces = slices.Concat(namespaces, others, []string{ref.Namespace})
	}
	slices.Sort(namespaces)
	return slices.Compact(namespaces), true
}

func otherNamespaces(namespaces []string, ref result.Ref) []string {
	return slices.DeleteFunc(slices.Clone(namespaces), func(name string) bool { return name == ref.Namespace })
}

// exportNote restricts a resource and its rivals to the same namespaces, so that no proxy's listener changes its owner.
func (a *advisor) exportNote(group []result.Ref, clients []string) candidate {
	ref, rivals := group[0], group[1:]
	snap := withOwnServices(a.snap)
	subject := refText(ref)
	if slices.ContainsFunc(a.servicesOf(ref), isHeadlessService) {
		subject = "headless " + subject
	}
	note := Note{
		Kind: ExportTo, name: "exportTo on " + ref.Namespace + "/" + ref.Name,
		Title: "Export " + subject + " only to its clients",
		Steps: []string{exportService(snap, ref, otherNamespaces(clients, ref))},
		Risk:  exportRisk(ref),
	}
	for _, rival := range rivals {
		note.Steps = append(note.Steps, exportService(snap, rival, otherNamespaces(clients, rival))+
			" It has some of the same addresses and ports, and would otherwise take over their listeners.")
	}
	if len(rivals) > 0 {
		note.name += " +" + textui.Number(len(rivals))
		note.Title = "Export " + subject + " and " + textui.Count(len(rivals), "overlapping Service", "overlapping Services") +
			" only to their clients"
	}
	return candidate{note, snap}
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
		for _, sidecar := range a.idleSidecarsThatNeed(svc) {
			namespaces[sidecar.Namespace] = true
		}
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
