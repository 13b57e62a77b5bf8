package suggest

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// dailyCheck finds the hosts in use that existing Sidecars omit. It is all that --check runs.
type dailyCheck struct {
	*invocation
	*evidence
	unreadLogs []UnreadLog
	omitted    omissions
}

// omissions has the hosts that the existing Sidecar omits, for the evidence of a client or of a target.
type omissions map[*hostEvidence]omission

type omission struct {
	hosts needs               // with their dependencies
	uses  []dependency.Record // of those hosts
}

func newDailyCheck(r *invocation, ev *evidence, unreadLogs []UnreadLog) *dailyCheck {
	return &dailyCheck{invocation: r, evidence: ev, unreadLogs: unreadLogs, omitted: omissions{}}
}

// findOmissions reports and returns the missing hosts of all targets.
func (dc *dailyCheck) findOmissions() omissions {
	for _, t := range dc.targets {
		dc.findMissing(t)
	}
	return dc.omitted
}

// findMissing reports the hosts in use that a client would receive if no Sidecar applied to it.
func (dc *dailyCheck) findMissing(t *target) {
	for _, c := range t.clients {
		for _, host := range sortedKeys(c.observed) {
			dc.warnIfNotExported(c.samples[0], c.id(), host)
		}
		reported := needs{}
		for _, proxy := range c.samples {
			for _, id := range c.ids {
				for _, r := range dc.imports.Omitted(id, proxy, dc.base.scopeOf(proxy)) {
					if reported.add(r.Host, r.Reason()) {
						dc.addMissing(t, &c.hostEvidence, proxy, c.id(), r)
					}
				}
			}
		}
	}
	for _, o := range dc.imports.OmittedFromAbsent(t.namespace, dc.base.scopeOf) {
		switch {
		case t.applied == nil, o.Sidecar.Key() != t.applied.Key(), dc.clients[o.Client] != nil:
		case o.Alternative == nil:
			dc.addMissing(t, &t.hostEvidence, o.Proxy, o.Client.String(), o.Record)
		case dc.CheckOnly:
			dc.block("", t.applied.Ref(), fmt.Sprintf("Client %s uses host %s. This Sidecar does not import the host, but %s does. "+
				"Add the client's manifests to the input, so that mesh-audit can determine which of the two Sidecars applies to the client.",
				o.Client, o.Host, refText(o.Alternative.Ref())))
		}
	}
}

// addMissing reports a missing host, and adds it with everything that requests to it need.
func (dc *dailyCheck) addMissing(t *target, e *hostEvidence, proxy *mesh.Proxy, client string, r dependency.Record) {
	declared := r.Kind != dependency.Observed
	missing := MissingHost{Finding: dc.findingOf(t, client), Host: r.Host, Declared: declared}
	if r.Kind == dependency.Proxy {
		missing.Provider = r.Reason()
	}
	dc.report.Missing = append(dc.report.Missing, missing)
	found := needs{r.Host: r.Reason()}
	for _, host := range r.SharingPort() {
		found.add(host, "has the same pods as the observed destination "+r.Host)
	}
	graph := dc.routeGraph(dc.imports.Unscoped(proxy))
	if !declared && !r.Passthrough && !e.observed[r.Host] {
		graph.addEntryPoints(found, r.Host)
	}
	graph.addDependencies(found)
	earlier := dc.omitted[e]
	maps.Copy(found, earlier.hosts) // the first evidence for a host stays
	dc.omitted[e] = omission{found, append(earlier.uses, r)}
}

// lists reports whether an egress host of a Sidecar matches a service, for the proxies of a namespace.
func lists(s *sidecar, namespace string, service entry) bool {
	return dependency.Imports(s.Spec, namespace, service.namespace, service.host)
}

// warnIfNotExported reports an observed host that no Sidecar can import.
func (dc *dailyCheck) warnIfNotExported(proxy *mesh.Proxy, client, host string) {
	services, scoper := proxy.View.ServicesByHost(host), dc.base.revisions[proxy.View.Revision].scoper
	if len(services) > 0 && !slices.ContainsFunc(services, func(svc *mesh.Service) bool { return scoper.Visible(svc, proxy.Namespace) }) {
		dc.warnf("%s uses %s, which is not exported to its namespace. No Sidecar can import that host. Check the exportTo of %s.",
			client, host, refText(services[0].Ref))
	}
}
