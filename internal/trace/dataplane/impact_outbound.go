package dataplane

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// outboundComparer adds the affected parts of sidecars' outbound configurations to an Impact.
type outboundComparer struct {
	*Impact
	byEndpoints map[any]bool    // by load assignment
	hosts       map[string]bool // of the affected pods, which a route can name even without a cluster
	affected    map[string]bool // the clusters that are affected in any scope, and their hosts

	compared                       map[[4]xdslist.Key[*result.Resource]]bool // see addClusters
	clusters, endpoints, listeners xdslist.Pairs[result.Resource]
	routes                         xdslist.Comparer
	// Listeners that differ only in the size of their tracing tags have the same message. One of them represents the others.
	byMessage       map[any]*result.Resource
	representatives xdslist.Segments[*result.Resource, []*result.Resource]
	routed          xdslist.Segments[*result.Resource, map[string][]*result.Resource] // by route configuration
	comparedLists   map[[2]xdslist.Key[*result.Resource]][]*result.Resource           // see addListeners
	comparedRoutes  map[[2]xdslist.Key[*result.Resource]]map[string][]string          // see affectedRoutes
	// marked is true for the listeners without a wildcard address that are in the Impact.
	marked map[*result.Resource]bool
}

func newOutboundComparer(x *Impact) *outboundComparer {
	onlyNew := xdslist.Pairs[result.Resource]{OnlyNew: true}
	return &outboundComparer{
		clusters: onlyNew, endpoints: onlyNew, listeners: onlyNew, comparedRoutes: map[[2]xdslist.Key[*result.Resource]]map[string][]string{},
		Impact: x, byEndpoints: map[any]bool{}, hosts: map[string]bool{}, affected: map[string]bool{},
		compared: map[[4]xdslist.Key[*result.Resource]]bool{}, comparedLists: map[[2]xdslist.Key[*result.Resource]][]*result.Resource{},
		byMessage: map[any]*result.Resource{}, marked: map[*result.Resource]bool{},
	}
}

// addScope returns false if any destination can be affected. Call it after addClusters has read all scopes.
func (c *outboundComparer) addScope(before, after *result.Resources) bool {
	if !slices.EqualFunc(before.ECDS, after.ECDS, sameResource) {
		return false
	}
	routes := c.affectedRoutes(before.RDS, after.RDS)
	listeners, isBounded := c.addListeners(before.LDS, after.LDS)
	for _, segment := range c.routed.Of(listeners, byRouteName) {
		for name, routed := range segment {
			domains := routes[name]
			for _, listener := range routed {
				isBounded = isBounded && c.addListener(listener, domains)
			}
		}
	}
	return isBounded
}

// affectedRoutes returns the affected domains of each route configuration. The zones of a namespace share both lists.
func (c *outboundComparer) affectedRoutes(before, after []*result.Resource) map[string][]string {
	key := [2]xdslist.Key[*result.Resource]{xdslist.KeyOf(before), xdslist.KeyOf(after)}
	if known := c.comparedRoutes[key]; known != nil {
		return known
	}
	routes := map[string][]string{}
	for old, current := range xdslist.ByName(before, after) {
		isInBoth := old != nil && current != nil
		if !isInBoth || old.Digest == 0 || old.Digest != current.Digest {
			routes[cmp.Or(old, current).Name] = []string{"*"}
		} else if domains := c.affectedDomains(old, current); len(domains) > 0 {
			routes[old.Name] = domains
		}
	}
	c.comparedRoutes[key] = routes
	return routes
}

func byRouteName(listeners []*result.Resource) map[string][]*result.Resource {
	byName := map[string][]*result.Resource{}
	for _, listener := range listeners {
		for _, name := range envoy.RouteNames(listener.Parts) {
			byName[name] = append(byName[name], listener)
		}
	}
	return byName
}

// addListeners marks the listeners that differ or lead directly to an affected cluster. It returns the representatives of after.
func (c *outboundComparer) addListeners(before, after []*result.Resource) (listeners []*result.Resource, isBounded bool) {
	key := [2]xdslist.Key[*result.Resource]{xdslist.KeyOf(before), xdslist.KeyOf(after)}
	if known, isCompared := c.comparedLists[key]; isCompared {
		return known, true
	}
	before = xdslist.Convert(&c.representatives, before, c.represent)
	after = xdslist.Convert(&c.representatives, after, c.represent)
	isSpared := func(old, current *result.Resource) bool { return len(c.affectedServerNames(old, current)) == 0 }
	for old, current := range xdslist.ByName(c.listeners.Candidates(before, after, xdslist.NameOf, isSpared)) {
		names := c.affectedServerNames(old, current)
		if !c.addListener(old, names) || !c.addListener(current, names) {
			return nil, false
		}
	}
	c.comparedLists[key] = after
	return after, true
}

// affectedServerNames returns "*" if a listener differs, and otherwise the names of the filter chains that lead to an affected cluster.
func (c *outboundComparer) affectedServerNames(old, current *result.Resource) (names []string) {
	if !sameResource(old, current) {
		return []string{"*"}
	}
	for i := range current.Parts {
		if chain := &current.Parts[i]; c.leadsToAny(chain, c.affected) {
			names = append(names, serverNamesOf(chain)...)
		}
	}
	return names
}

// represent replaces each listener with the first one that had its message.
func (c *outboundComparer) represent(listeners []*result.Resource) []*result.Resource {
	out := make([]*result.Resource, len(listeners))
	for i, r := range listeners {
		if r.Message == nil || c.byMessage[r.Message] == nil {
			c.byMessage[r.Message] = r
		}
		out[i] = c.byMessage[r.Message]
	}
	return out
}

// addListener marks some domains of a listener, which can be nil. It returns false if the listener takes connections for any port.
func (c *outboundComparer) addListener(r *result.Resource, domains []string) bool {
	if r == nil || len(domains) == 0 || c.marked[r] {
		return true
	}
	l, _ := r.Message.(*listenerv3.Listener)
	if l.GetAddress().GetSocketAddress() == nil || l.GetUseOriginalDst().GetValue() {
		return false
	}
	addresses := []*corev3.Address{l.GetAddress()}
	for _, more := range l.GetAdditionalAddresses() {
		addresses = append(addresses, more.GetAddress())
	}
	hasWildcard := false
	for _, a := range addresses {
		address, err := netip.ParseAddr(a.GetSocketAddress().GetAddress())
		port := int(a.GetSocketAddress().GetPortValue())
		if err == nil && !address.IsUnspecified() {
			c.targets[hostPort{address.Unmap().String(), port}] = true
			continue
		}
		hasWildcard = true
		for _, domain := range domains {
			c.addDomain(domain, port)
		}
	}
	c.marked[r] = !hasWildcard
	return true
}

func (c *outboundComparer) addDomain(domain string, port int) {
	if strings.Contains(domain, ":") {
		if host, _, err := net.SplitHostPort(domain); err == nil {
			domain = host
		}
	}
	domain = strings.ToLower(domain)
	if strings.HasSuffix(domain, "*") {
		domain = "*"
	}
	if target := (hostPort{domain, port}); !c.targets[target] {
		if c.targets[target] = true; strings.HasPrefix(domain, "*") {
			c.wildcards = append(c.wildcards, hostPort{domain[1:], port})
		}
	}
}

// addClusters marks the affected clusters of a scope. It returns false if a cluster differs that inbound listeners can also use.
func (c *outboundComparer) addClusters(before, after *result.Resources) bool {
	var key [4]xdslist.Key[*result.Resource] // scopes without a Sidecar can share their lists
	for i, list := range [][]*result.Resource{before.CDS, before.EDS, after.CDS, after.EDS} {
		key[i] = xdslist.KeyOf(list)
	}
	if c.compared[key] {
		return true
	}
	c.compared[key] = true
	for old, current := range xdslist.ByName(c.endpoints.Candidates(before.EDS, after.EDS, xdslist.NameOf, c.sparesEndpoints)) {
		if r := cmp.Or(old, current); !c.sparesEndpoints(old, current) {
			c.affected[r.Name], c.affected[backendOf(r.Name).Host] = true, true
		}
	}
	for old, current := range xdslist.ByName(c.clusters.Candidates(before.CDS, after.CDS, xdslist.NameOf, c.sparesCluster)) {
		r, same := cmp.Or(old, current), sameResource(old, current)
		if !same && r.Service == "" {
			return false
		} else if !same {
			c.affected[backendOf(r.Name).Host] = true // for the detours of a route whose own cluster is missing or empty
		}
		if !c.sparesCluster(old, current) {
			c.affected[r.Name] = true
		}
	}
	return true
}

func (c *outboundComparer) sparesEndpoints(old, current *result.Resource) bool {
	return sameResource(old, current) && !c.reachesAffectedPod(old.Message)
}

// sparesCluster reports whether only the load assignment of the same name can affect a cluster.
func (c *outboundComparer) sparesCluster(old, current *result.Resource) bool {
	if !sameResource(old, current) {
		return false
	}
	cluster, _ := old.Message.(*clusterv3.Cluster)
	return cluster != nil && cluster.GetClusterType() == nil && cluster.GetOriginalDstLbConfig() == nil &&
		cmp.Or(cluster.GetEdsClusterConfig().GetServiceName(), old.Name) == old.Name && !c.reachesAffectedPod(cluster.GetLoadAssignment())
}

func (c *outboundComparer) reachesAffectedPod(message any) bool {
	affected, known := c.byEndpoints[message]
	if !known {
		assignment, retained := message.(*endpointv3.ClusterLoadAssignment)
		affected = !retained || slices.ContainsFunc(assignment.GetEndpoints(), func(group *endpointv3.LocalityLbEndpoints) bool {
			return slices.ContainsFunc(group.GetLbEndpoints(), func(e *endpointv3.LbEndpoint) bool {
				address := e.GetEndpoint().GetAddress().GetSocketAddress().GetAddress()
				return c.affects(literalAddress(address)) && !c.network.isExternalName(address)
			})
		})
		c.byEndpoints[message] = affected
	}
	return affected
}

// affectedDomains returns the domains of the virtual hosts that differ, and of those that lead to an affected cluster.
func (c *outboundComparer) affectedDomains(before, after *result.Resource) (domains []string) {
	isSpared := func(old, current *result.Part) bool {
		return old.Digest != 0 && old.Digest == current.Digest && !c.leadsToAny(current, c.affected)
	}
	for old, current := range xdslist.VirtualHostsByName(c.routes.Candidates(before, after, isSpared)) {
		if old == nil || current == nil || !isSpared(old, current) {
			domains = append(append(domains, cmp.Or(old, current).Domains...), cmp.Or(current, old).Domains...)
		}
	}
	return domains
}

// leadsToAny reports whether a virtual host or a filter chain can select one of the clusters.
func (c *outboundComparer) leadsToAny(part *result.Part, clusters map[string]bool) bool {
	return slices.ContainsFunc(part.To, func(to string) bool {
		host := to[strings.LastIndexByte(to, '|')+1:]
		return clusters[strings.TrimPrefix(to, "cluster ")] || strings.HasPrefix(to, "inline-route") || strings.HasPrefix(to, "header ") ||
			to == "plugin" || c.hosts[host] || clusters[host]
	})
}

func sameResources(a, b *result.Resources) bool {
	return !slices.ContainsFunc(result.Types, func(xdsType string) bool {
		return !slices.EqualFunc(*a.Of(xdsType), *b.Of(xdsType), sameResource)
	})
}

// sameResource compares the contents of two resources, which can be nil. The digest of a listener excludes its filter chains.
func sameResource(a, b *result.Resource) bool {
	return a != nil && b != nil && (a == b || a.Digest != 0 && a.Digest == b.Digest && a.Name == b.Name &&
		xdslist.EqualParts(a, b, xdslist.SameDigest))
}
