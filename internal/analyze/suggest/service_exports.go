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
func (p *planner) serviceExports(users map[string]map[string]bool) (out []candidate) {
	namespaces := map[string]bool{}
	for _, c := range p.allClients() {
		namespaces[c.namespace] = true
	}
	refs := p.pushedMost()
	for _, cost := range p.current.Audit.Services {
		if cost.Headless && cost.Ref.Kind == "Service" && p.significant(cost.Total) && !slices.Contains(refs, cost.Ref) {
			refs = append(refs, cost.Ref)
		}
	}
	for _, ref := range refs {
		others, ok := p.clientNamespaces(ref, users)
		if !ok || 2*len(others) > len(namespaces) || len(out) == maxExportNotes {
			continue
		}
		snap := withOwnServices(p.snap)
		subject := refText(ref)
		if slices.ContainsFunc(p.servicesOf(ref), func(svc *mesh.Service) bool { return svc.Kubernetes && svc.Headless() }) {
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
func (p *planner) servicesOf(ref result.Ref) []*mesh.Service {
	if p.defined == nil {
		p.defined = map[result.Ref][]*mesh.Service{}
		for _, view := range p.views {
			for _, svc := range view.Services {
				p.defined[svc.Ref] = append(p.defined[svc.Ref], svc)
			}
		}
	}
	return p.defined[ref]
}

// clientNamespaces returns the other namespaces that need a Service or ServiceEntry.
// It reports false unless the resource is public and can be restricted.
func (p *planner) clientNamespaces(ref result.Ref, users map[string]map[string]bool) (others []string, ok bool) {
	namespaces := map[string]bool{}
	for _, svc := range p.servicesOf(ref) {
		isPublic := slices.ContainsFunc(p.views, func(view *mesh.View) bool { return slices.Contains(view.EffectiveExportTo(svc), "*") })
		isAssumed := svc.Annotations[snapshot.AssumedAnnotation] == "true" || svc.Entry != nil && svc.Entry.Placeholder()
		if !isPublic || isAssumed || p.routedFromElsewhere(svc.Host) || p.views[0].LeadsToIstiod(svc) {
			return nil, false
		}
		maps.Copy(namespaces, users[svc.Host])
	}
	for _, namespace := range p.unboundedNamespaces() {
		namespaces[namespace] = true
	}
	delete(namespaces, ref.Namespace)
	key := inventory.KeyOf(ref)
	isWritten := snapshot.Find(p.snap.Services, key) != nil || snapshot.Find(p.snap.ServiceEntries, key) != nil
	return sortedKeys(namespaces), isWritten && len(p.servicesOf(ref)) > 0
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
