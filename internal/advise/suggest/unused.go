package suggest

import (
	"slices"
	"strings"
)

// findUnused reports the hosts that a Sidecar lists by name although its workloads do not need them. They are never removed,
// because the user might have added them for requests that the traffic data lacks.
func (p *proposer) findUnused() {
	var drafts []*draft
	unused := map[*draft][]string{}
	byNamespace := p.targetsByNamespace()
	for _, t := range p.targets {
		if p.traffic == nil || !t.ownsSidecar() || t.namespace == t.scopes[0].View.RootNamespace || p.blindSpot(t.clients) != "" {
			continue
		}
		if importsKept(t.clients) != "" {
			continue
		}
		d := p.newDraft(t, t.clients, p.needsOfTarget(t))
		isNeeded := func(host string) bool {
			return d.missing.has(host) || slices.ContainsFunc(byNamespace[t.namespace], func(other *target) bool {
				isServed := other == t || !t.hasSelector() // the namespace's Sidecar is the fallback of the others
				return isServed && p.needsOfTarget(other).has(host)
			})
		}
		for _, listener := range d.sidecar.Spec.GetEgress() {
			listener.Hosts = slices.DeleteFunc(listener.Hosts, func(text string) bool {
				namespace, host, _ := strings.Cut(text, "/")
				svc := t.scopes[0].Service(host)
				// An entry for another namespace than the service's imports routes.
				if svc == nil || isNeeded(host) || !slices.Contains([]string{svc.Namespace, ".", "*"}, namespace) {
					return false
				}
				unused[d] = append(unused[d], text)
				return true
			})
		}
		if len(unused[d]) > 0 {
			drafts = append(drafts, d)
		}
	}
	if len(drafts) == 0 {
		return
	}
	// An unused host can still shape the configuration of a needed one, for example by winning a listener conflict.
	after := p.newModel(p.current.Mesh().WithSidecars(p.withDrafts(drafts)))
	for _, d := range drafts {
		if differences, _ := p.verifier.compareSidecars(d, after); len(differences) == 0 {
			slices.Sort(unused[d])
			p.report.Unused = append(p.report.Unused, UnusedHosts{Sidecar: d.sidecar.Ref(), Hosts: slices.Compact(unused[d])})
		}
	}
}
