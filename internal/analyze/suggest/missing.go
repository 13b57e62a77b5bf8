package suggest

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// findMissing reports the hosts in use that a client would receive if no Sidecar applied to it.
func (p *planner) findMissing(t *target) {
	for _, c := range t.clients {
		for _, host := range sortedKeys(c.observed) {
			p.warnIfNotExported(c.samples[0], c.id(), host)
		}
		reported := needs{}
		for _, proxy := range c.samples {
			for _, id := range c.ids {
				for _, r := range p.imports.Omitted(id, proxy, p.base.scopeOf(proxy)) {
					if reported.add(r.Host, r.Reason()) {
						p.addMissing(t, &c.evidence, proxy, c.id(), r)
					}
				}
			}
		}
	}
	for _, o := range p.imports.OmittedFromAbsent(t.namespace, p.base.scopeOf) {
		switch {
		case t.applied == nil, o.Sidecar.Key() != t.applied.Key(), p.clients[o.Client] != nil:
		case o.Alternative == nil:
			p.addMissing(t, &t.evidence, o.Proxy, o.Client.String(), o.Record)
		case p.CheckOnly:
			p.block("", t.applied.Ref(), fmt.Sprintf("Client %s uses host %s. This Sidecar does not import the host, but %s does. "+
				"Add the client's manifests to the input, so that mesh-audit can determine which of the two Sidecars applies to the client.",
				o.Client, o.Host, refText(o.Alternative.Ref())))
		}
	}
}

// addMissing reports a missing host, and adds it with everything that requests to it need.
func (p *planner) addMissing(t *target, e *evidence, proxy *mesh.Proxy, client string, r dependency.Record) {
	declared := r.Kind != dependency.Observed
	missing := MissingHost{Finding: p.findingOf(t, client), Host: r.Host, Declared: declared}
	if r.Kind == dependency.Proxy {
		missing.Provider = r.Reason()
	}
	p.report.Missing = append(p.report.Missing, missing)
	found := needs{r.Host: r.Reason()}
	for _, host := range r.SharingPort() {
		found.add(host, "has the same pods as the observed destination "+r.Host)
	}
	graph := p.routeGraph(p.imports.Unscoped(proxy))
	if !declared && !r.Passthrough && !e.observed[r.Host] {
		graph.addEntryPoints(found, r.Host)
	}
	graph.addDependencies(found)
	e.missing.merge(found)
	e.omitted = append(e.omitted, r)
}

// lists reports whether an egress host of a Sidecar matches a service, for the proxies of a namespace.
func lists(s *sidecar, namespace string, service entry) bool {
	return dependency.Imports(s.Spec, namespace, service.namespace, service.host)
}

// warnIfNotExported reports an observed host that no Sidecar can import.
func (p *planner) warnIfNotExported(proxy *mesh.Proxy, client, host string) {
	services, scoper := proxy.View.ServicesByHost(host), p.base.revisions[proxy.View.Revision].scoper
	if len(services) > 0 && !slices.ContainsFunc(services, func(svc *mesh.Service) bool { return scoper.Visible(svc, proxy.Namespace) }) {
		p.warnf("%s uses %s, which is not exported to its namespace. No Sidecar can import that host. Check the exportTo of %s.",
			client, host, refText(services[0].Ref))
	}
}
