package suggest

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// difference is a change to xDS that a needed host depends on.
type difference struct {
	resource string // such as "listener 0.0.0.0_80"
	// remedies are hosts that contribute to the resource, most likely cause first.
	remedies []string
	cluster  string // set if the resource is a cluster or its endpoints
}

// comparison checks the outbound configuration of one proxy before and after a change.
type comparison struct {
	before, after *result.Resources
	needed        func(host string) bool
	observed      func(host string) bool // every virtual host that routes to such a host is needed too
	usedRoutes    map[string]bool        // route configurations with a needed virtual host
	differences   []difference
}

// compareOutbound compares the clusters, endpoints, virtual hosts and filter chains of the needed hosts by content digest.
// Equal digests imply equal handling of every request. The candidates include all needed and observed hosts.
func (v *verifier) compareOutbound(before, after *result.Resources, candidates needs, needed, observed func(string) bool) *comparison {
	c := &comparison{before: before, after: after, needed: needed, observed: observed, usedRoutes: map[string]bool{}}
	for _, at := range v.outbound.positions(before, candidates) {
		switch i := at[1]; at[0] {
		case inCDS:
			c.cluster("cluster ", before.CDS[i], after.CDS)
		case inEDS:
			c.cluster("endpoints of ", before.EDS[i], after.EDS)
		default:
			c.virtualHost(before.RDS[i], before.RDS[i].PartAt(at[2]))
		}
	}
	c.listeners(&v.outbound.listeners)
	return c
}

func (c *comparison) report(resource string, remedies []string) {
	c.differences = append(c.differences, difference{resource: resource, remedies: remedies})
}

func (c *comparison) cluster(label string, r *result.Resource, after []*result.Resource) {
	if host := clusterHost(r); (host == "" || c.needed(host)) && !sameResource(r, xdslist.Find(after, r.Name)) {
		c.differences = append(c.differences, difference{resource: label + r.Name, cluster: r.Name})
	}
}

func (c *comparison) virtualHost(r *result.Resource, part *result.Part) {
	if !c.needed(virtualHostName(part)) && !slices.ContainsFunc(targetHosts(part), c.observed) {
		return
	}
	after := xdslist.Find(c.after.RDS, r.Name)
	// A port with protocol detection is served by its own route configuration, "host:port".
	if after == nil && r.Name != part.Name && xdslist.Find(c.after.RDS, part.Name) != nil {
		return
	}
	c.usedRoutes[r.Name] = true
	if after != nil && !hasPart(after, part) {
		c.report("virtual host "+part.Name, competitors(r, after, part))
	}
}

// competitors returns the hosts that shape a virtual host: its own, those that share its VirtualService,
// and those that own a domain that it would gain.
func competitors(before, after *result.Resource, changed *result.Part) []string {
	var domains []string
	out := []string{virtualHostName(changed)}
	for _, part := range after.AllParts() {
		if part.Name == changed.Name {
			domains = part.Domains
		}
	}
	for _, part := range before.AllParts() {
		if !changed.By.IsZero() && part.By == changed.By ||
			slices.ContainsFunc(part.Domains, func(domain string) bool { return slices.Contains(domains, domain) }) {
			out = append(out, virtualHostName(part))
		}
	}
	return out
}

func (c *comparison) listeners(index *listenerIndex) {
	used := func(to string) bool {
		route, ok := strings.CutPrefix(to, "rds ")
		return ok && c.usedRoutes[route]
	}
	for _, r := range index.candidates(c.before.LDS, c.needed, used) {
		for i := range r.Parts {
			part := &r.Parts[i]
			needed := r.Name == envoy.VirtualOutbound || c.needed(part.Service) || slices.ContainsFunc(part.To, used)
			if needed && !hasPart(xdslist.Find(c.after.LDS, r.Name), part) {
				c.report("listener "+r.Name, c.contributors(r))
				break
			}
		}
	}
}

// unshadowed reports filter chains that a conflict suppresses today. Once the winner of the
// conflict is removed, such a chain can capture traffic for other hosts.
func (c *comparison) unshadowed() {
	remaining := c.before.LDS // both lists are sorted by name
	for _, r := range c.after.LDS {
		for len(remaining) > 0 && remaining[0].Name < r.Name {
			remaining = remaining[1:]
		}
		if len(remaining) == 0 || remaining[0].Name != r.Name {
			continue
		}
		before := remaining[0]
		for i := range r.Parts {
			part := &r.Parts[i]
			if part.Service != "" && !hasDestinations(before, part.To, i) && len(targetHosts(part)) > 0 {
				c.report("listener "+r.Name, c.contributors(before))
				break
			}
		}
	}
}

// hasDestinations reports whether a filter chain of a listener has exactly these destinations.
// The search starts at the position where the chain is expected.
func hasDestinations(listener *result.Resource, destinations []string, start int) bool {
	for i := range listener.Parts {
		if slices.Equal(listener.Parts[(start+i)%len(listener.Parts)].To, destinations) {
			return true
		}
	}
	return false
}

// contributors returns the services behind the filter chains that a listener would lose.
func (c *comparison) contributors(listener *result.Resource) []string {
	var http, other []string
	after := xdslist.Find(c.after.LDS, listener.Name)
	for i := range listener.Parts {
		part := &listener.Parts[i]
		if hasPart(after, part) {
			continue
		}
		other = append(other, part.Service)
		for _, name := range envoy.RouteNames(listener.Parts[i : i+1]) {
			if route := xdslist.Find(c.before.RDS, name); route != nil && xdslist.Find(c.after.RDS, name) == nil {
				for _, host := range route.AllParts() {
					if xdslist.Find(c.before.RDS, host.Name) == nil {
						http = append(http, host.Service)
					}
				}
			}
		}
	}
	return append(http, other...)
}

// firstChanged returns the name of a resource that is missing or different afterward, or "".
func firstChanged(before, after []*result.Resource) string {
	for _, r := range before {
		if !slices.ContainsFunc(after, func(other *result.Resource) bool { return r.Name == other.Name && sameResource(r, other) }) {
			return r.Name
		}
	}
	return ""
}

func sameResource(a, b *result.Resource) bool {
	return b != nil && a.Digest == b.Digest && xdslist.EqualParts(a, b, xdslist.SameDigest)
}

func hasPart(r *result.Resource, part *result.Part) bool {
	return r != nil && xdslist.FirstPart(r, func(other *result.Part) bool { return other.Digest == part.Digest }) != nil
}

func clusterHost(r *result.Resource) string {
	return cmp.Or(r.Service, envoy.ParseClusterName(r.Name).Host)
}

func virtualHostName(part *result.Part) string {
	if i := strings.LastIndexByte(part.Name, ':'); part.Service == "" && i >= 0 {
		return part.Name[:i]
	}
	return part.Service
}

// targetHosts returns the services that a filter chain or virtual host forwards or mirrors to.
func targetHosts(part *result.Part) []string {
	var out []string
	for name := range targetClusters(part) {
		if host := envoy.ParseClusterName(name).Host; host != "" {
			out = append(out, host)
		}
	}
	return out
}

func targetClusters(part *result.Part) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, to := range part.To {
			for name := range strings.SplitSeq(to[strings.LastIndexByte(to, ' ')+1:], ",") {
				if !yield(name) {
					return
				}
			}
		}
	}
}
