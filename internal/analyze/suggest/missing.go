package suggest

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// findMissing reports the observed hosts that a client would receive if no Sidecar applied to it.
func (p *planner) findMissing(t *target) {
	for _, c := range t.clients {
		name := c.namespace + "/" + c.name
		for _, host := range sortedKeys(c.observed) {
			p.warnIfNotExported(c.samples[0], name, host)
			if proxy := p.omitting(c.samples, host, &c.evidence); proxy != nil {
				p.addMissing(t, c.missing, proxy, name, host, c.observed[host])
			}
		}
		if !p.CheckOnly || p.Traffic == nil {
			p.findMissingDeclared(t, c)
		}
	}
	if t.hasSelector() {
		return
	}
	// The labels of a client that is not in the input are unknown, so a workload Sidecar might apply to it instead.
	for _, name := range sortedKeys(t.strangers) {
		e := t.strangers[name]
		for _, host := range sortedKeys(e.observed) {
			proxy := p.omitting(t.clients[0].samples, host, e)
			if proxy == nil {
				continue
			}
			if other := p.workloadSidecarFor(proxy, host); other == nil {
				p.addMissing(t, t.missing, proxy, name, host, e.observed[host])
			} else if p.CheckOnly {
				p.report.Gaps = append(p.report.Gaps, result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll, Object: t.applied.Ref(),
					Text: fmt.Sprintf("Client %[3]s uses host %[1]s. This Sidecar does not import the host, but %[2]s does. Add the client's "+
						"manifests to the input, so that mesh-audit can determine which of the two Sidecars applies "+
						"to the client.", host, refText(other.Ref()), name)})
			}
		}
	}
}

// findMissingDeclared reports the hosts that a client names, as lint rule MA3013 does.
func (p *planner) findMissingDeclared(t *target, c *client) {
	proxy, reported := c.samples[0], needs{}
	for _, r := range c.named {
		_, observed := c.observed[r.Host]
		if observed || r.ProxiedService(proxy) == nil || p.omitting(c.samples, r.Host, &c.evidence) == nil || !reported.add(r.Host, r.Reason()) {
			continue
		}
		p.report.Missing = append(p.report.Missing,
			MissingHost{Sidecar: t.applied.Ref(), Client: c.namespace + "/" + c.name, Host: r.Host, Declared: true})
		c.missing.add(r.Host, r.Reason())
		p.routeGraph(p.unscoped.scopeOf(proxy)).addDependencies(c.missing)
	}
}

// addMissing reports a missing host, and adds it with everything that requests to it need.
func (p *planner) addMissing(t *target, missing needs, proxy *mesh.Proxy, client, host string, passthrough bool) {
	p.report.Missing = append(p.report.Missing, MissingHost{Sidecar: t.applied.Ref(), Client: client, Host: host})
	found := needs{host: "the host is in the traffic data, but the current Sidecar does not import it"}
	graph := p.routeGraph(p.unscoped.scopeOf(proxy))
	if !passthrough {
		graph.addEntryPoints(found, host)
	}
	graph.addDependencies(found)
	missing.merge(found)
}

// omitting returns one of the proxies whose Sidecar omits an observed host, or nil.
func (p *planner) omitting(proxies []*mesh.Proxy, host string, e *evidence) *mesh.Proxy {
	for _, proxy := range proxies {
		if p.omits(p.base, proxy, host, e) {
			return proxy
		}
	}
	return nil
}

// omits reports whether a proxy's Sidecar hides an observed host, or port, that is visible to its namespace.
func (p *planner) omits(m *model, proxy *mesh.Proxy, host string, e *evidence) bool {
	s := m.scopeOf(proxy)
	if s.Sidecar == nil {
		return false
	}
	all, passthrough := p.unscoped.scopeOf(proxy), e.observed[host]
	visible, imported := all.Service(host), s.Service(host)
	switch {
	case visible == nil && hasRoutes(all, host):
		return !hasRoutes(s, host)
	case visible == nil:
		// The name of a Service from another repository shows its namespace.
		x := p.index(s.View)
		routed := !passthrough && slices.ContainsFunc(x.RoutesTo[host], func(vs *mesh.VirtualService) bool {
			return p.routeGraph(s).imported[vs]
		})
		return !s.View.Whole && s.View.ServicesByHost(host) == nil && x.NamespaceOf(host) != "" && validEntry("*/"+host) &&
			!routed && !lists(s.Sidecar, proxy.Namespace, entry{x.NamespaceOf(host), host})
	case visible.Resolution == mesh.Alias:
		return hasAlias(all, host) && !hasAlias(s, host)
	case visible.Pulled:
		return false
	case imported == nil:
		return true
	case imported.Pulled: // a route destination has a cluster without being imported, but cannot be requested by name
		return passthrough
	case imported.Service != visible.Service:
		return false
	}
	return passthrough && len(imported.Ports) < len(visible.Service.Ports) ||
		slices.ContainsFunc(e.ports[host], func(port int) bool { return visible.Port(port) != nil && imported.Port(port) == nil })
}

// lists reports whether an egress host of a Sidecar matches a service, for the proxies of a namespace.
func lists(s *sidecar, namespace string, service entry) bool {
	return dependency.Imports(s.Spec, namespace, service.namespace, service.host)
}

// workloadSidecarFor returns a Sidecar with a selector in the proxy's namespace that imports a host, or nil.
func (p *planner) workloadSidecarFor(proxy *mesh.Proxy, host string) *sidecar {
	service := entry{p.index(proxy.View).NamespaceOf(host), host}
	if svc := p.unscoped.scopeOf(proxy).Service(host); svc != nil {
		service.namespace = svc.Namespace
	}
	for _, s := range proxy.View.Sidecars {
		if s.Namespace == proxy.Namespace && s.Spec.GetWorkloadSelector() != nil && lists(s, s.Namespace, service) {
			return s
		}
	}
	return nil
}

// warnIfNotExported reports an observed host that no Sidecar can import.
func (p *planner) warnIfNotExported(proxy *mesh.Proxy, client, host string) {
	services, scoper := proxy.View.ServicesByHost(host), p.base.revisions[proxy.View.Revision].scoper
	if len(services) > 0 && !slices.ContainsFunc(services, func(svc *mesh.Service) bool { return scoper.Visible(svc, proxy.Namespace) }) {
		p.warnf("%s uses %s, which is not exported to its namespace. No Sidecar can import that host. Check the exportTo of %s.",
			client, host, refText(services[0].Ref))
	}
}

func hasAlias(s *scope.Scope, host string) bool {
	return slices.ContainsFunc(s.Services, func(svc *scope.Service) bool {
		return !svc.Pulled && slices.ContainsFunc(svc.Aliases, func(a mesh.AliasName) bool { return a.Host == host })
	})
}

func hasRoutes(s *scope.Scope, host string) bool {
	return slices.ContainsFunc(s.Egress, func(l *scope.EgressListener) bool {
		return slices.ContainsFunc(l.VirtualServices, func(vs *mesh.VirtualService) bool { return slices.Contains(vs.Spec.GetHosts(), host) })
	})
}
