package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

var virtualServiceShadowed = &Rule{
	ID: "MA2002", Name: "virtualservice-shadowed", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"VirtualService"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			if !forSidecars(vs) {
				continue
			}
			if !p.hasRoutes(vs) {
				if !sharesHost(view, vs) { // nothing can shadow it, and finding the real cause is expensive
					p.noteUndefinedHost(view, vs)
				} else if why := p.notRouted(view, vs); why != nil && why.Word == "host-shadowed" {
					p.shadowed(vs, "spec.hosts", "sidecars ignore this VirtualService", p.winner(vs.Ref(), vs.Spec.GetHosts()...))
				}
				continue
			}
			for i, host := range vs.Spec.GetHosts() { // others of its hosts, or a gateway, have its routes
				if by := p.winner(vs.Ref(), host); !by.IsZero() && p.losesAt(by, vs, host) {
					p.shadowed(vs, fmt.Sprintf("spec.hosts[%d]", i), "sidecars ignore this VirtualService for "+host, by)
				}
			}
		}
	},
}

// sharesHost reports whether a host of a VirtualService overlaps with another of its hosts, or with a host of another VirtualService.
func sharesHost(view *mesh.View, vs *mesh.VirtualService) bool {
	for i, host := range vs.Spec.GetHosts() {
		for _, other := range view.VirtualServices {
			for j, otherHost := range other.Spec.GetHosts() {
				if (other != vs || i != j) && (strings.EqualFold(host, otherHost) || hostname.IsWildcard(host) || hostname.IsWildcard(otherHost) &&
					hostname.Overlap(strings.ToLower(host), strings.ToLower(otherHost))) {
					return true
				}
			}
		}
	}
	return false
}

func (p *Pass) shadowed(vs *mesh.VirtualService, field, message string, by result.Ref) {
	why := "Sidecars use only one VirtualService per host."
	if !by.IsZero() {
		why += " " + refText(by) + " takes precedence."
	}
	p.Report(result.Finding{Object: vs.Ref(), Field: field, Message: message, Cause: why})
}

// forSidecars reports a VirtualService for calls within the mesh.
func forSidecars(vs *mesh.VirtualService) bool {
	return len(vs.Spec.GetGateways()) == 0 || slices.Contains(vs.Spec.GetGateways(), "mesh")
}

// winner is another object whose routes sidecars have for one of the hosts of a
// VirtualService, none of which they have by it; zero: there is none.
func (p *Pass) winner(loser result.Ref, hosts ...string) result.Ref {
	if p.routers == nil {
		p.routers = p.routersOfHosts()
	}
	var out result.Ref
	for _, host := range hosts {
		if slices.Contains(p.routers[host], loser) {
			return result.Ref{}
		}
		if out.IsZero() && len(p.routers[host]) > 0 {
			out = p.routers[host][0]
		}
	}
	return out
}

// routersOfHosts are the objects whose routes sidecars have, by host.
func (p *Pass) routersOfHosts() map[string][]result.Ref {
	type virtualHost struct {
		configuration string
		domains       *string // scopes share the list
		by            result.Ref
	}
	seen := map[virtualHost]bool{}
	var lists xdslist.SeenParts
	out := map[string][]result.Ref{}
	wildcards := p.wildcardHosts()
	add := func(routes string, part *result.Part) {
		if part.By.IsZero() || !p.isConfigured(part, routes) {
			return
		}
		if len(part.Domains) > 0 {
			key := virtualHost{routes, &part.Domains[0], part.By}
			if seen[key] {
				return
			}
			seen[key] = true
		}
		hosts := append([]string{part.Service}, part.Domains...)
		for _, wildcard := range wildcards[part.By] {
			if hostname.Within(part.Service, wildcard) {
				hosts = append(hosts, wildcard)
			}
		}
		for _, host := range hosts {
			if !slices.Contains(out[host], part.By) {
				out[host] = append(out[host], part.By)
			}
		}
	}
	for s, at := range p.scopes() {
		if at.Kind != mesh.SidecarProxy {
			continue
		}
		for _, r := range s.Resources.RDS {
			for _, part := range lists.Add(r) {
				add(r.Name, part)
			}
		}
	}
	return out
}

// wildcardHosts returns the wildcard hosts of each VirtualService.
func (p *Pass) wildcardHosts() map[result.Ref][]string {
	wildcards := map[result.Ref][]string{}
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			for _, host := range vs.Spec.GetHosts() {
				if hostname.IsWildcard(host) {
					wildcards[vs.Ref()] = append(wildcards[vs.Ref()], host)
				}
			}
		}
	}
	return wildcards
}

// losesAt reports that sidecars which have the routes of an object for a host would have
// those of a VirtualService without it.
func (p *Pass) losesAt(by result.Ref, vs *mesh.VirtualService, host string) bool {
	for s, at := range p.scopes() {
		if at.Kind != mesh.SidecarProxy || !slices.ContainsFunc(s.Resources.RDS, func(r *result.Resource) bool {
			return xdslist.FirstPart(r, func(part *result.Part) bool {
				return part.By == by && (hostname.Within(part.Service, host) || slices.Contains(part.Domains, host))
			}) != nil
		}) {
			continue
		}
		return p.turnedAway(at, []string{host}, func(r *result.Reason) bool { return r.Object == vs.Ref() && r.Word == "host-shadowed" }) != nil
	}
	return false
}
