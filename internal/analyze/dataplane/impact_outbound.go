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

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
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
	// routed has the unchanged listeners that use route configurations, for each pair of lists that has been compared.
	routed map[[2]xdslist.Key[*result.Resource]][]*result.Resource
}

func newOutboundComparer(x *Impact) *outboundComparer {
	return &outboundComparer{
		Impact: x, byEndpoints: map[any]bool{}, hosts: map[string]bool{}, affected: map[string]bool{},
		compared: map[[4]xdslist.Key[*result.Resource]]bool{}, routed: map[[2]xdslist.Key[*result.Resource]][]*result.Resource{},
	}
}

// addScope returns false if any destination can be affected. Call it after addClusters has read all scopes.
func (c *outboundComparer) addScope(before, after *result.Resources) bool {
	routes := map[string][]string{} // the affected domains of each route configuration
	if !slices.EqualFunc(before.ECDS, after.ECDS, sameResource) {
		return false
	}
	for old, current := range xdslist.ByName(before.RDS, after.RDS) {
		if old == nil || current == nil || old.Digest == 0 || old.Digest != current.Digest {
			routes[cmp.Or(old, current).Name] = []string{"*"}
			continue
		}
		routes[old.Name] = c.affectedDomains(old, current)
	}
	routed, isBounded := c.addListeners(before.LDS, after.LDS)
	for _, listener := range routed {
		for _, name := range envoy.RouteNames(listener.Parts) {
			isBounded = isBounded && c.addListener(listener, routes[name])
		}
	}
	return isBounded
}

// addListeners marks the listeners that differ or lead directly to an affected cluster. It returns the others that use routes.
func (c *outboundComparer) addListeners(before, after []*result.Resource) (routed []*result.Resource, ok bool) {
	key := [2]xdslist.Key[*result.Resource]{xdslist.KeyOf(before), xdslist.KeyOf(after)}
	if known, isCompared := c.routed[key]; isCompared {
		return known, true
	}
	isAffected := func(chain result.Part) bool { return c.leadsToAny(&chain, c.affected) }
	isIrrelevant := func(old, current *result.Resource) bool {
		return sameResource(old, current) && !slices.ContainsFunc(current.Parts, isAffected) && len(envoy.RouteNames(current.Parts)) == 0
	}
	for old, current := range xdslist.ByName(c.listeners.Candidates(before, after, xdslist.NameOf, isIrrelevant)) {
		if !sameResource(old, current) || slices.ContainsFunc(current.Parts, isAffected) {
			if !c.addListener(old, []string{"*"}) || !c.addListener(current, []string{"*"}) {
				return nil, false
			}
		} else if len(envoy.RouteNames(current.Parts)) > 0 {
			routed = append(routed, current)
		}
	}
	c.routed[key] = routed
	return routed, true
}

// addListener marks some domains of a listener, which can be nil. It returns false if the listener takes connections for any port.
func (c *outboundComparer) addListener(r *result.Resource, domains []string) bool {
	if r == nil || len(domains) == 0 {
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
	for _, a := range addresses {
		address, err := netip.ParseAddr(a.GetSocketAddress().GetAddress())
		port := int(a.GetSocketAddress().GetPortValue())
		for _, domain := range domains {
			if err == nil && !address.IsUnspecified() {
				c.targets[hostPort{address.Unmap().String(), port}] = true
				break
			}
			c.addDomain(domain, port)
		}
	}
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
				return c.affects(literalAddress(e.GetEndpoint().GetAddress().GetSocketAddress().GetAddress()))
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
