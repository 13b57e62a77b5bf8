package lint

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

type destinationRule = snapshot.Config[*networking.DestinationRule]

// unusedRule is a DestinationRule that no proxy's cluster has.
type unusedRule struct {
	*destinationRule
	view *mesh.View
	// why it is not taken where it could be; nil: no service has its host.
	why *result.Reason
}

// unusedRules finds the DestinationRules that change no cluster. Those that are merged
// into another of their namespace do.
func (p *Pass) unusedRules() []unusedRule {
	if p.unused == nil {
		p.unused = p.findUnused()
		p.someUnused = p.reachedLimit()
	}
	if p.someUnused {
		p.noteLimit()
	}
	return p.unused
}

func (p *Pass) findUnused() []unusedRule {
	out := []unusedRule{}
	applied := map[string]bool{}
	var seen xdslist.Seen[*result.Resource]
	for _, scopes := range p.scopesByClusters() {
		for _, r := range seen.Add(scopes[0].Resources.CDS) {
			for j := range r.Parts {
				if rule := r.Parts[j].Rule; rule != nil {
					applied[*rule] = true
				}
			}
		}
	}
	for _, waypoint := range p.ofKind(result.Waypoint) { // its clusters name only the rules that have a traffic policy
		for _, svc := range waypoint.WaypointServices() {
			if rule := p.Causes.Scope(waypoint).InboundDestinationRule(svc); rule != nil {
				for _, from := range rule.From {
					applied[from.Namespace+"/"+from.Name] = true
				}
			}
		}
	}
	for _, view := range p.Mesh.Views {
		for _, rule := range view.DestinationRules {
			isUnrelated := p.fixed != nil && (p.fixed.Namespace != rule.Namespace || p.fixed.Name != rule.Name)
			if isUnrelated || rule.MadeOf != nil || applied[rule.Namespace+"/"+rule.Name] {
				continue
			}
			hosts, namespaces := p.servicesOf(view, view.ResolveHost(rule.Spec.GetHost(), rule.Namespace))
			if len(hosts) == 0 {
				out = append(out, unusedRule{rule, view, nil})
				continue
			}
			at := sidecarNear(view, append([]string{rule.Namespace}, namespaces...)...)
			if g := p.ambient().waypoints[view.ServiceWaypoint(view.Service(hosts[0], namespaces[0])).Waypoint]; at == nil && g != nil {
				at = p.Proxy(g)
			}
			if at == nil {
				continue
			}
			if why := p.turnedAway(at, hosts, func(r *result.Reason) bool { return r.Object == rule.Ref() }); why != nil {
				out = append(out, unusedRule{rule, view, why})
			}
		}
	}
	return out
}

// servicesOf are the hosts that a DestinationRule's host covers, and their namespaces.
func (p *Pass) servicesOf(view *mesh.View, host string) (hosts, namespaces []string) {
	found := view.ServicesByHost(host)
	if hostname.IsWildcard(host) {
		found = view.Services
	}
	for _, s := range found {
		if hostname.Within(s.Host, host) && !slices.Contains(hosts, s.Host) {
			hosts, namespaces = append(hosts, s.Host), append(namespaces, s.Namespace)
		}
	}
	return hosts, namespaces
}
