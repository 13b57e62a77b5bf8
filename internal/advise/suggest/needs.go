package suggest

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// needs maps each required host to the first evidence found for it.
type needs map[string]string

func (n needs) add(host, evidence string) bool {
	if n.has(host) || host == "" {
		return false
	}
	n[host] = evidence
	return true
}

func (n needs) has(host string) bool { return n[host] != "" }

func (n needs) merge(other needs) {
	for host, evidence := range other {
		n.add(host, evidence)
	}
}

// needsFrom returns the observed hosts of some sources, the declared hosts of others, and all hosts that those depend on.
func (b *baseline) needsFrom(t *target, sources, declaring []*hostEvidence) needs {
	out := needs{}
	for _, e := range sources {
		for host := range e.observed {
			out.add(host, "observed")
		}
	}
	for _, e := range sources {
		out.merge(e.related)
	}
	observed := sortedKeys(out)
	for _, e := range declaring {
		out.merge(e.declared)
		if slices.ContainsFunc(t.scopes, mayBlockUnknownHosts) { // another repository then has their ServiceEntries
			out.merge(e.external)
		}
	}
	for _, s := range t.scopes {
		graph := b.routeGraph(s)
		for _, host := range observed {
			graph.addEntryPoints(out, host)
		}
		graph.addDependencies(out)
	}
	return out
}

// routeSet is a bit set, because each namespace can have its own list of all VirtualServices.
type routeSet struct {
	ids     map[*mesh.VirtualService]int // shared by all sets
	members reach.Set
}

func (s routeSet) has(vs *mesh.VirtualService) bool {
	id, known := s.ids[vs]
	return known && s.members.Has(id)
}

// routeGraph connects hosts through the routes and aliases that a scope imports.
type routeGraph struct {
	*dependency.Hosts
	scope    *scope.Scope // nil for all routes and services of the revision
	imported []routeSet   // by egress listener
}

func (b *baseline) routeGraph(s *scope.Scope) *routeGraph {
	if b.graphs[s] != nil {
		return b.graphs[s]
	}
	g := &routeGraph{Hosts: b.index(s.View), scope: s}
	for _, l := range s.Egress {
		g.imported = append(g.imported, b.importedRoutes(l))
	}
	b.graphs[s] = g
	return g
}

// importedRoutes returns the VirtualServices of a listener as a set. Namespaces without a Sidecar mostly share one list.
func (b *baseline) importedRoutes(l *scope.EgressListener) routeSet {
	key := xdslist.KeyOf(l.VirtualServices)
	if known, isCached := b.routeSets[key]; isCached {
		return known
	}
	set := routeSet{ids: b.routeIDs}
	for _, vs := range l.VirtualServices {
		id, known := set.ids[vs]
		if !known {
			id = len(set.ids)
			set.ids[vs] = id
		}
		set.members.Add(id)
	}
	b.routeSets[key] = set
	return set
}

func (g *routeGraph) imports(vs *mesh.VirtualService) bool {
	return g.scope == nil || slices.ContainsFunc(g.imported, func(routes routeSet) bool { return routes.has(vs) })
}

func (g *routeGraph) hasService(host string) bool {
	if g.scope == nil {
		return len(g.View.ServicesByHost(host)) > 0
	}
	return g.scope.Service(host) != nil
}

func (g *routeGraph) serviceHosts() (hosts []string) {
	if g.scope == nil {
		for _, svc := range g.View.Services {
			hosts = append(hosts, svc.Host)
		}
		return hosts
	}
	for _, svc := range g.scope.Services {
		hosts = append(hosts, svc.Host)
	}
	return hosts
}

// aliasesOf returns the hosts of the ExternalName Services that lead to a host.
func (g *routeGraph) aliasesOf(host string) (hosts []string) {
	if g.scope == nil {
		for _, svc := range g.View.ServicesByHost(host) {
			for _, alias := range svc.Aliases {
				hosts = append(hosts, alias.Host)
			}
		}
	} else if svc := g.scope.Service(host); svc != nil {
		for _, alias := range svc.Aliases {
			hosts = append(hosts, alias.Host)
		}
	}
	return hosts
}

// addEntryPoints adds every host through which a client can reach the destination. Istio's
// destination_service label is the service after routing, not the name that the client used.
func (g *routeGraph) addEntryPoints(n needs, destination string) {
	routes := slices.Clone(g.RoutesTo[destination])
	for _, svc := range g.View.ServicesByHost(destination) {
		for _, alias := range svc.Aliases {
			routes = append(routes, g.RoutesTo[alias.Host]...)
		}
	}
	for _, vs := range routes {
		if !g.imports(vs) {
			continue
		}
		evidence := "routed to " + destination + " by " + refText(vs.Ref())
		for _, host := range vs.Spec.GetHosts() {
			n.add(host, evidence)
			candidates := slices.Concat(g.Wildcards, g.ByName[strings.ToLower(host)])
			if hostname.IsWildcard(host) {
				candidates = append(candidates, g.serviceHosts()...)
			}
			for _, candidate := range candidates {
				if dependency.Overlap(host, candidate) && g.hasService(candidate) {
					n.add(candidate, evidence)
				}
			}
		}
	}
}

// addDependencies adds the aliases, alias targets, headless peers and route destinations of all hosts, transitively.
func (g *routeGraph) addDependencies(n needs) {
	queue := sortedKeys(n)
	add := func(host, evidence string) {
		if n.add(host, evidence) {
			queue = append(queue, host)
		}
	}
	for i := 0; i < len(queue); i++ {
		host := queue[i]
		// Cluster DNS resolves an ExternalName Service even if the proxy does not import it.
		for _, svc := range g.View.ServicesByHost(host) {
			for _, target := range g.LookUp(svc.ExternalName, svc.Namespace) {
				add(target, "target of ExternalName "+refText(svc.Ref))
			}
			for _, peer := range g.HeadlessPeers(svc) {
				add(peer.Host, "headless Service for the pods of "+host)
			}
		}
		for _, alias := range g.aliasesOf(host) {
			add(alias, "ExternalName alias of "+host)
		}
		// A wildcard ServiceEntry serves the ports, or namespaces, that an exact host does not.
		for _, wildcard := range g.Wildcards {
			if hostname.Within(host, wildcard) && g.NamespaceOf(host) == "" && g.hasService(wildcard) {
				add(wildcard, "matches "+host)
			}
		}
		for _, vs := range g.RoutesMatching(host) {
			if g.imports(vs) {
				for _, destination := range g.Destinations[vs] {
					add(destination, "destination of "+refText(vs.Ref()))
				}
			}
		}
	}
}
