package suggest

import (
	"slices"
)

// importsKept explains why one of the clients must keep its current imports, or returns "".
func importsKept(clients []*client) string {
	for _, c := range clients {
		if c.keepsImports != "" {
			return c.keepsImports
		}
	}
	return ""
}

// exemptions returns workload Sidecars that keep the current imports of some clients, so that their namespace's Sidecar can be narrowed.
// A client that only lacks traffic data stays with an existing namespace Sidecar.
func (dr *drafter) exemptions(t *target, applications []*application) (out []*draft) {
	needsOne := func(c *client) bool { return c.keepsImports != "" && (c.forwarder != "" || !t.ownsSidecar()) }
	add := func(a *application) {
		d := dr.workloadDraft(t, a, "", dr.needsOf(t, a.clients), false)
		d.addOnly = true
		dr.writeHosts(d)
		out = append(out, d)
	}
	for _, a := range applications {
		if slices.ContainsFunc(a.clients, needsOne) {
			add(a)
		}
	}
	for _, c := range without(t.clients, clientsOf(out)) {
		if !needsOne(c) || dr.inseparable[c] {
			continue
		}
		if selector := dr.selectorFor(c); selector != nil {
			add(&application{selector, []*client{c}})
		}
	}
	return out
}

// unboundedNamespaces returns the namespaces with a sidecar that might need any service.
func (ev *evidence) unboundedNamespaces() (namespaces []string) {
	for _, t := range ev.targets {
		if importsKept(t.clients) != "" {
			namespaces = append(namespaces, t.namespace)
		}
	}
	return namespaces
}
