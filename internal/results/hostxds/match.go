// Package hostxds finds the predicted xDS resources that belong to one host.
package hostxds

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Workload is the Message of a workload record (WDS). One workload can be an endpoint of several services.
type Workload interface {
	Serves(host string) bool
}

// HasResource reports whether a resource, or one of its parts, belongs to a host.
func HasResource(r *result.Resource, host string) bool {
	if ownsResource(r, host) {
		return true
	}
	for _, part := range r.AllParts() {
		if HasPart(part, host) {
			return true
		}
	}
	return false
}

// ownsResource reports whether all of a resource belongs to a host.
func ownsResource(r *result.Resource, host string) bool {
	if workload, isWorkload := r.Message.(Workload); isWorkload {
		return workload.Serves(host)
	}
	return r.Service == host || isClusterOf(r.Name, host)
}

// HasPart reports whether a virtual host, filter chain or name table is for a host, or leads to one of its clusters.
func HasPart(p *result.Part, host string) bool {
	if p.Service == host || slices.Contains(p.Names, host) {
		return true
	}
	isHost := func(name string) bool { return isDomainOf(name, host) }
	if slices.ContainsFunc(p.Domains, isHost) || slices.ContainsFunc(serverNames(p), isHost) {
		return true
	}
	return RoutesTo(p, host)
}

// RoutesTo reports whether a virtual host or filter chain leads to a cluster of a host.
func RoutesTo(p *result.Part, host string) bool {
	return slices.ContainsFunc(p.To, func(target string) bool { return leadsTo(target, host) })
}

// isDomainOf accepts a port after the host.
func isDomainOf(domain, host string) bool {
	if len(domain) < len(host) || !strings.EqualFold(domain[:len(host)], host) {
		return false
	}
	return len(domain) == len(host) || domain[len(host)] == ':'
}

// serverNames reads the SNI of a filter chain, which envoy.ChainMatch writes first.
func serverNames(p *result.Part) []string {
	if p.Match == nil {
		return nil
	}
	rest, hasNames := strings.CutPrefix(*p.Match, "sni:")
	if !hasNames {
		return nil
	}
	names, _, _ := strings.Cut(rest, " ")
	return strings.Split(names, ",")
}

// isClusterOf recognizes outbound|80||HOST, inbound-vip|80|http|HOST and, for AUTO_PASSTHROUGH, outbound_.80_._.HOST.
func isClusterOf(name, host string) bool {
	prefix, hasHost := strings.CutSuffix(name, host)
	return hasHost && (strings.HasSuffix(prefix, "|") || strings.HasSuffix(prefix, "_."))
}

// leadsTo includes mirrors, and the comma-separated targets of inline routes.
func leadsTo(target, host string) bool {
	for name := range strings.SplitSeq(target, ",") {
		if isClusterOf(name, host) {
			return true
		}
	}
	return false
}

// requiredClusters returns the clusters of a host without which a part fails requests. A missing mirror fails none,
// and inline routes are not checked.
func requiredClusters(p *result.Part, host string) (clusters []string) {
	for _, target := range p.To {
		name := strings.TrimPrefix(target, "cluster ")
		if isClusterOf(name, host) && !strings.Contains(name, " ") {
			clusters = append(clusters, name)
		}
	}
	return clusters
}
