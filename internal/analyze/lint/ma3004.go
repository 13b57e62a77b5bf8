package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// A proxy takes one DestinationRule for a service, and looks in its own namespace first,
// however general the host is there (DR-4).
var wildcardRuleHidesSpecific = &Rule{
	ID: "MA3004", Name: "wildcard-rule-hides-specific", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"DestinationRule", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			general, specific := map[string]*destinationRule{}, map[string][]*destinationRule{}
			for _, rule := range view.DestinationRules {
				host := view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)
				if hostname.IsWildcard(host) {
					general[rule.Namespace+"/"+rule.Name] = rule
				} else {
					specific[host] = append(specific[host], rule)
				}
			}
			if len(general) > 0 && len(specific) > 0 {
				p.hiddenRules(view, general, specific)
			}
		}
	},
}

func (p *Pass) hiddenRules(view *mesh.View, general map[string]*destinationRule, specific map[string][]*destinationRule) {
	for s, at := range p.scopes() {
		if at.View != view {
			continue
		}
		for _, r := range s.Resources.CDS {
			if len(specific[r.Service]) == 0 || len(r.Parts) == 0 || r.Parts[0].Rule == nil {
				continue
			}
			taken := general[*r.Parts[0].Rule]
			if taken == nil {
				continue
			}
			for _, hidden := range specific[r.Service] {
				lost := lacking(taken, hidden)
				if hidden.Namespace == taken.Namespace || len(lost) == 0 || !exported(hidden, at.Namespace) || !p.consulted(view, hidden, r.Service) {
					continue
				}
				p.Report(result.Finding{
					Object: taken.Ref(), Field: "spec.host",
					Message: fmt.Sprintf("wildcard DestinationRule overrides %s", refText(hidden.Ref())),
					Cause: fmt.Sprintf("The affected clients lose the following DestinationRule settings for %s: %s.",
						r.Service, strings.Join(lost, ", ")),
				}, p.groups[s.ID]...)
			}
		}
	}
}

// consulted reports a rule of a namespace where istiod looks for everybody: that of the
// service, and the root namespace.
func (p *Pass) consulted(view *mesh.View, rule *destinationRule, host string) bool {
	return rule.Namespace == view.RootNamespace || slices.ContainsFunc(view.ServicesByHost(host), func(s *mesh.Service) bool { return s.Namespace == rule.Namespace })
}

func exported(rule *destinationRule, namespace string) bool {
	to := rule.Spec.GetExportTo()
	return len(to) == 0 || slices.Contains(to, "*") || slices.Contains(to, namespace)
}

// lacking are the fields that one rule sets and another does not.
func lacking(has, other *destinationRule) (out []string) {
	set := func(p *networking.TrafficPolicy) map[string]bool {
		return map[string]bool{
			"loadBalancer": p.GetLoadBalancer() != nil, "connectionPool": p.GetConnectionPool() != nil, "outlierDetection": p.GetOutlierDetection() != nil, "tls": p.GetTls() != nil,
		}
	}
	here, there := set(has.Spec.GetTrafficPolicy()), set(other.Spec.GetTrafficPolicy())
	for name := range there {
		if there[name] && !here[name] {
			out = append(out, name)
		}
	}
	if len(other.Spec.GetSubsets()) > len(has.Spec.GetSubsets()) {
		out = append(out, "subsets")
	}
	slices.Sort(out)
	return out
}
