package diff

import (
	"iter"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// dependsOn reports whether istiod considers an event for the proxies of a pair. Their old scope counts as well as the new one
// (Istio pilot/pkg/xds proxy_dependencies.go, and SidecarScope.DependsOnConfig).
func (c *comparer) dependsOn(p *pair, e *event) bool {
	if p.head.Kind == result.Waypoint { // istiod scopes no push to a waypoint
		isOfNoService := len(e.hosts) == 0 && (e.kind == "ServiceEntry" || e.kind == "Endpoints")
		return !isOfNoService
	}
	isSidecar := p.head.Kind == result.Sidecar
	switch e.kind {
	case "Sidecar":
		return isSidecar && (objectOf(c.baseScope(p).By) == e.object || objectOf(c.headScope(p).By) == e.object)
	case "Gateway":
		return !isSidecar
	case "ServiceEntry":
		return c.dependsOnService(p, e)
	}
	if !c.isScoped(p, e.kind) {
		return true
	}
	switch e.kind {
	case "VirtualService", "DestinationRule":
		return c.uses(p, e.object) || e.object.kind == "ReferenceGrant" && p.changed // scopes list routes, but not their grants
	case "Endpoints":
		return c.importsService(p, e, e.service.namespace)
	case "PeerAuthentication":
		return c.dependsOnPeers(p, e)
	}
	isMeshWide := c.isRoot(e.object.namespace) || e.kind == "Telemetry" && !c.rulesOf(p).NamespacedPolicies
	return isMeshWide || e.object.namespace == p.head.Namespace
}

// isScoped reports whether istiod checks the dependencies of a pair's proxies before it pushes a kind.
func (c *comparer) isScoped(p *pair, kind string) bool {
	return p.head.Kind == result.Sidecar || p.head.Kind == result.Router && c.rulesOf(p).scopesGateways(kind)
}

// dependsOnService is dependsOn for a change of the event's services.
func (c *comparer) dependsOnService(p *pair, e *event) bool {
	return serves(p, e) || p.head.Kind == result.Waypoint || c.reachesService(p, e) || c.exposesGateway(p, e)
}

// reachesService reports whether the event's services are among the destinations of a pair's proxies.
func (c *comparer) reachesService(p *pair, e *event) bool {
	namespace := c.comparedNamespace(p, e)
	isFiltered := p.head.Kind == result.Router && c.rulesOf(p).filtersGatewayClusters
	// An AUTO_PASSTHROUGH server can reach every service (Istio PushContext.ServiceAttachedToGateway).
	if isFiltered && !hasAutoPassthrough(c.baseScope(p)) && !hasAutoPassthrough(c.headScope(p)) {
		hasGateway := p.head.Counts.LDS > 0
		return hasGateway && c.hasClusters(p, e.hosts, namespace)
	}
	return c.importsService(p, e, namespace)
}

// comparedNamespace returns the namespace from which a pair's proxies must import a changed host, or "" if any will do.
func (c *comparer) comparedNamespace(p *pair, e *event) string {
	if c.isScoped(p, "ServiceEntry") {
		return e.service.namespace
	}
	return ""
}

// pushedHosts omits the hosts of a ServiceEntry that the pair's proxies import from another namespace.
func (c *comparer) pushedHosts(p *pair, e *event) []string {
	namespace := c.comparedNamespace(p, e)
	if len(e.hosts) < 2 || namespace == "" {
		return e.hosts
	}
	return c.importedHosts(p, slices.Clone(e.hosts), namespace)
}

func hasAutoPassthrough(scope *result.Scope) bool {
	return slices.ContainsFunc(scope.Resources.CDS, func(r *result.Resource) bool { return isAutoPassthroughCluster(r.Name) })
}

// dependsOnPeers is dependsOn for a PeerAuthentication.
func (c *comparer) dependsOnPeers(p *pair, e *event) bool {
	rules := c.rulesOf(p)
	namespace := e.object.namespace
	switch {
	case e.isShadowed && rules.PartialUpdates:
		return false
	case c.isRoot(namespace), namespace == p.head.Namespace, !rules.NamespacedPolicies:
		return true
	case !rules.PartialUpdates:
		return false
	}
	for s, scope := range c.scopesOf(p) {
		if c.factsOf(s, scope).namespaces[namespace] {
			return true
		}
	}
	return len(c.importedHosts(p, c.namespaceHosts(namespace), namespace)) > 0
}

// scopesOf yields the base and the head, each with the scope of a pair.
func (c *comparer) scopesOf(p *pair) iter.Seq2[*side, *result.Scope] {
	return func(yield func(*side, *result.Scope) bool) {
		if yield(c.base, c.baseScope(p)) {
			yield(c.head, c.headScope(p))
		}
	}
}

// uses reports whether a scope of the pair depends on the object.
func (c *comparer) uses(p *pair, o object) bool {
	return c.factsOf(c.base, c.baseScope(p)).uses[o] || c.factsOf(c.head, c.headScope(p)).uses[o]
}

// importsService reports whether a scope of the pair has one of the event's services, with or without clusters.
// An empty namespace matches every definition of a host.
func (c *comparer) importsService(p *pair, e *event, namespace string) bool {
	if c.hasClusters(p, e.hosts, namespace) {
		return true
	}
	for s, scope := range c.scopesOf(p) {
		f := c.factsOf(s, scope)
		lacksClusters := func(host string) bool { return f.of(host) == nil }
		isOnlyImported := len(e.hosts) == 0 || slices.ContainsFunc(e.hosts, lacksClusters)
		if isOnlyImported && f.uses[e.service] {
			return true
		}
	}
	return false
}

// importedHosts filters hosts in place. It keeps those that a scope of the pair imports from a namespace, with clusters.
func (c *comparer) importedHosts(p *pair, hosts []string, namespace string) []string {
	return slices.DeleteFunc(hosts, func(host string) bool { return !c.hasClusters(p, []string{host}, namespace) })
}

// hasClusters reports whether a scope of the pair has clusters for one of the hosts, as a namespace defines it.
// An empty namespace matches every definition.
func (c *comparer) hasClusters(p *pair, hosts []string, namespace string) bool {
	for s, scope := range c.scopesOf(p) {
		f := c.factsOf(s, scope)
		for _, host := range hosts {
			if f.of(host) != nil && (namespace == "" || f.selects(s.services[host], namespace)) {
				return true
			}
		}
	}
	return false
}

// selects reports whether a scope takes a host from a namespace. Older reports do not record the choice, so any definition matches.
func (f *scopeFacts) selects(definitions []*result.Service, namespace string) bool {
	isUsed := func(svc *result.Service) bool { return f.uses[objectOf(svc.Ref)] }
	isRecorded := slices.ContainsFunc(definitions, isUsed)
	return slices.ContainsFunc(definitions, func(svc *result.Service) bool {
		return svc.Namespace == namespace && (!isRecorded || isUsed(svc))
	})
}

// serves reports whether the proxies themselves are endpoints of one of the event's services.
func serves(p *pair, e *event) bool {
	if e.service.namespace != "" && e.service.namespace != p.head.Namespace {
		return false
	}
	return slices.ContainsFunc(p.head.Resources.CDS, func(r *result.Resource) bool {
		return strings.HasPrefix(r.Name, "inbound|") && slices.Contains(e.hosts, r.Service)
	})
}

// exposesGateway is like serves for gateways, which have no inbound clusters. A saved report does not show it.
func (c *comparer) exposesGateway(p *pair, e *event) bool {
	service := e.service
	if p.head.Kind != result.Router || service.kind != "Service" || service.namespace != p.head.Namespace {
		return false
	}
	if c.head.snapshot == nil {
		c.markUnknownPush(lacksPods, e.out.Input)
		return false
	}
	key := snapshot.Key{Kind: service.kind, Namespace: service.namespace, Name: service.name}
	svc := snapshot.Find(c.head.snapshot.In(service.cluster).Services, key)
	pod := c.head.pod(object{"Pod", service.namespace, p.names[0], service.cluster})
	return svc != nil && pod != nil && snapshot.Selects(svc.Spec.Selector, pod.Labels)
}
