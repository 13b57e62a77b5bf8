package suggest

import (
	"fmt"
	"slices"
)

func isForwarder(c *client) bool { return c.forwarder != "" }

// forwarding explains why one of the clients must not get a list of single hosts, or returns "".
func forwarding(clients []*client) string {
	i := slices.IndexFunc(clients, isForwarder)
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("%s is %s. A list of hosts would soon be out of date.", clients[i].workload(), clients[i].forwarder)
}

// exemption returns a workload Sidecar that keeps the current imports of a forwarder, so that its namespace's Sidecar can be narrowed.
func (p *planner) exemption(t *target, a *application) *draft {
	d := p.workloadDraft(t, a, p.needsOf(t, a.clients), false)
	d.addOnly = true
	p.writeHosts(d)
	return d
}

// forwarderNamespaces returns the namespaces with a sidecar that can get any service as its next backend.
func (p *planner) forwarderNamespaces() (namespaces []string) {
	for _, t := range p.targets {
		if slices.ContainsFunc(t.clients, isForwarder) {
			namespaces = append(namespaces, t.namespace)
		}
	}
	return namespaces
}
