package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// sent is what istiod generates for a proxy because of an event, by Istio
// pilot/pkg/xds (proxy_dependencies.go, and needsPush of lds.go, rds.go, cds.go,
// eds.go, nds.go and ecds.go): listeners, routes, extensions and names
// whole, of clusters and endpoints how many.
type sent struct {
	lds, rds, nds, ecds bool
	cds, eds            extent
	// widensEDS marks a kind from which istiod cannot tell the affected endpoints. If the same push has any endpoints,
	// it has all of them (canSendPartialFullPushes in eds.go).
	widensEDS bool
}

// extent is all of a type, or the services'. Without either, any is clusters
// that belong to no service, which istiod builds every time.
type extent struct {
	any, all bool
	hosts    []string
	newHosts bool // also the services that the scope did not have
}

// union adds y; the hosts of x must be its own.
func (x extent) union(y extent) extent {
	return extent{any: x.any || y.any, all: x.all || y.all, hosts: append(x.hosts, y.hosts...), newHosts: x.newHosts || y.newHosts}
}

func (s sent) union(t sent) sent {
	both := sent{
		lds: s.lds || t.lds, rds: s.rds || t.rds, nds: s.nds || t.nds, ecds: s.ecds || t.ecds,
		cds: s.cds.union(t.cds), eds: s.eds.union(t.eds), widensEDS: s.widensEDS || t.widensEDS,
	}
	both.eds.all = both.eds.all || both.eds.any && both.widensEDS
	return both
}

func (s sent) isEmpty() bool {
	return !s.lds && !s.rds && !s.nds && !s.ecds && !s.cds.any && !s.eds.any
}

// allOfType is the extent of a complete xDS type.
var allOfType = extent{any: true, all: true}

var everything = sent{lds: true, rds: true, nds: true, ecds: true, cds: allOfType, eds: allOfType}

// sentTo is what istiod generates for a proxy of the pair because of an event.
// The old scope counts as well as the new one.
func (c *comparer) sentTo(p *pair, e *event) sent {
	if !c.reachesProxies(p, e) {
		return sent{}
	}
	if e.forced {
		return everything
	}
	if !c.rulesOf(p).reads(e) {
		return sent{}
	}
	s := c.sentForKind(p, e)
	s.widensEDS = s.widensEDS && c.rulesOf(p).UnrelatedKindsResendEndpoints
	for _, derived := range e.derived {
		s = s.union(c.sentTo(p, derived))
	}
	return s
}

func (c *comparer) sentForKind(p *pair, e *event) sent {
	switch {
	case e.kind == "Endpoints":
		return c.endpoints(p, e)
	case !c.dependsOn(p, e):
		return sent{}
	}
	switch e.kind {
	case "VirtualService", "DestinationRule":
		return c.routing(p, e)
	case "Sidecar":
		if !c.rulesOf(p).PartialUpdates {
			return sent{lds: true, rds: true, nds: true, cds: allOfType, eds: allOfType}
		}
		return sent{lds: true, rds: true, nds: true, cds: extent{any: true, newHosts: true}, widensEDS: true}
	case "ServiceEntry":
		return service(c.pushedHosts(p, e))
	case "PeerAuthentication":
		return c.peers(p, e)
	case "Gateway":
		if p.head.Kind == result.Waypoint {
			return sent{widensEDS: true}
		}
		return sent{lds: true, rds: true, cds: allOfType, widensEDS: true}
	}
	return c.policyTypes(p, e.kind)
}

// service is what a changed service makes istiod generate.
func service(hosts []string) sent {
	return sent{lds: true, rds: true, nds: true, cds: extent{any: true, hosts: hosts}, eds: extent{any: true, hosts: hosts}}
}

// policyTypes are the types that a namespaced policy makes istiod generate.
func (c *comparer) policyTypes(p *pair, kind string) sent {
	s := sent{lds: true, widensEDS: true}
	isGateway := p.head.Kind == result.Router
	switch kind {
	case "EnvoyFilter":
		return sent{lds: true, rds: true, ecds: true, cds: allOfType, eds: allOfType}
	case "WasmPlugin":
		s.ecds = true
	case "AuthorizationPolicy":
		s.rds = isGateway && c.rulesOf(p).authorizesRoutes
	case "RequestAuthentication":
		if isGateway && c.rulesOf(p).proxiesFetchJWKS {
			s.cds = allOfType
		}
	}
	return s
}

// routing is what a VirtualService or DestinationRule makes istiod generate.
func (c *comparer) routing(p *pair, e *event) sent {
	s := sent{lds: true, rds: true, cds: extent{any: true}}
	switch rules := c.rulesOf(p); {
	case e.kind == "DestinationRule":
		applied := c.ruleHosts(p, e)
		s.cds.hosts = applied
		if len(e.hosts) > 0 && c.uses(p, e.object) {
			s.cds.hosts = e.hosts
		}
		s.eds = extent{any: true, all: !rules.PartialUpdates, hosts: applied}
		if rules.RuleEndpointsByHost {
			s.eds.hosts = s.cds.hosts
		}
	case rules.PartialUpdates:
		s.cds.newHosts = true
		s.widensEDS = true
	case rules.GatewayRoutesSkipClusters && p.head.Kind == result.Router:
		s.cds = extent{}
	default:
		s.cds = allOfType
	}
	return s
}

// endpoints is what changed endpoints make istiod generate. With those of a
// headless service comes a change of the service, which is joined with them to
// one push.
func (c *comparer) endpoints(p *pair, e *event) sent {
	rules := c.rulesOf(p)
	var s sent
	hasEndpoints := len(e.hosts) > 0 && !e.newAccounts && c.dependsOn(p, e)
	if hasEndpoints {
		s.eds = extent{any: true, hosts: e.hosts}
	}
	changesService := e.newAccounts || e.headless == headlessTCP
	if changesService && c.dependsOnService(p, e) {
		s = service(e.hosts)
		// istiod skips some types for a headless Service, but only if the push has no other kind (headlessOnly in cds.go).
		if e.headless == headlessTCP && !hasEndpoints && rules.EndpointsKind {
			s = sent{lds: p.head.Kind != result.Router, nds: true, eds: s.eds}
		}
	}
	if e.headless == headlessHTTP {
		s.nds = true
		s.widensEDS = true
		s.eds.all = s.eds.any && rules.UnrelatedKindsResendEndpoints
	}
	return s
}

// peers is what a PeerAuthentication makes istiod generate: listeners for the
// proxies that it may be for, clusters and endpoints of services in its
// namespace.
func (c *comparer) peers(p *pair, e *event) sent {
	if c.isRoot(e.object.namespace) || !c.rulesOf(p).PartialUpdates {
		return sent{lds: true, cds: allOfType, eds: allOfType}
	}
	namespace := e.object.namespace
	services := extent{any: true, hosts: c.importedHosts(p, c.namespaceHosts(namespace), namespace)}
	return sent{lds: namespace == p.head.Namespace, cds: services, eds: services}
}

func (c *comparer) baseScope(p *pair) *result.Scope { return c.base.scopes[p.base.Scope] }
func (c *comparer) headScope(p *pair) *result.Scope { return c.head.scopes[p.head.Scope] }

// ruleHosts are the services that a DestinationRule is applied to in a scope of the pair.
func (c *comparer) ruleHosts(p *pair, e *event) []string {
	before := c.factsOf(c.base, c.baseScope(p))
	after := c.factsOf(c.head, c.headScope(p))
	return distinct(slices.Concat(before.rules[e.object], after.rules[e.object]))
}

// namespaceHosts are the services of a namespace, on either side.
func (c *comparer) namespaceHosts(namespace string) []string {
	var out []string
	for _, s := range []*side{c.base, c.head} {
		for i := range s.Services {
			if s.Services[i].Namespace == namespace {
				out = append(out, s.Services[i].Host)
			}
		}
	}
	return distinct(out)
}

func distinct(list []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(list)))
}
