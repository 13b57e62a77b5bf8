package cause

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const selectorField = "spec.workloadSelector"

type destinationRule = snapshot.Config[*networking.DestinationRule]

// IsRuleSelector reports whether a cause is the workloadSelector of a DestinationRule that hides a subset from a client.
func IsRuleSelector(c *result.Cause) bool { return c.Word == UnknownSubset && c.Field == selectorField }

// visibleRules returns the DestinationRules for a service in the namespaces that istiod searches for a client (DR-4).
func visibleRules(p *mesh.Proxy, svc *mesh.Service) []*destinationRule {
	searched := []string{p.Namespace, svc.Namespace, p.View.RootNamespace}
	return slices.DeleteFunc(slices.Clone(p.View.DestinationRules), func(rule *destinationRule) bool {
		return !slices.Contains(searched, rule.Namespace) || !Covers(p.View.ResolveHost(rule.Spec.GetHost(), rule.Namespace), svc.Host)
	})
}

func hasSubset(rule *destinationRule, name string) bool {
	return slices.ContainsFunc(rule.Spec.GetSubsets(), func(subset *networking.Subset) bool { return subset.GetName() == name })
}

// omitsClient reports whether a rule has a workloadSelector that does not select a proxy.
func omitsClient(rule *destinationRule, p *mesh.Proxy) bool {
	selector := rule.Spec.GetWorkloadSelector()
	return selector != nil && (rule.Namespace != p.Namespace || !p.Labels.Include(selector.GetMatchLabels()))
}

// hidingSelector returns the workloadSelector that keeps a subset from a proxy, or zero. hasRule is true if some rule applies to the proxy.
func hidingSelector(p *mesh.Proxy, svc *mesh.Service, subset string, hasRule bool) result.Cause {
	rules := visibleRules(p, svc)
	defining := slices.DeleteFunc(slices.Clone(rules), func(rule *destinationRule) bool { return !hasSubset(rule, subset) })
	if len(defining) == 0 {
		return result.Cause{}
	}
	causeIn := func(rule *destinationRule, text string) result.Cause {
		selector := labels.FormatLabels(rule.Spec.GetWorkloadSelector().GetMatchLabels())
		return result.Cause{Object: rule.Ref(), Field: selectorField, Word: UnknownSubset,
			Text: "the DestinationRule's workloadSelector (" + selector + ") " + text}
	}
	usable := slices.IndexFunc(defining, func(rule *destinationRule) bool { return !omitsClient(rule, p) })
	local := slices.IndexFunc(rules, func(rule *destinationRule) bool { return rule.Namespace == p.Namespace && omitsClient(rule, p) })
	switch {
	case usable < 0:
		return causeIn(defining[0], "limits subset "+subset+" to matching clients in namespace "+defining[0].Namespace+
			". It selects clients, not servers")
	case local >= 0 && !hasRule && defining[usable].Namespace != p.Namespace:
		return causeIn(rules[local], "omits this client, but istiod then searches no other namespace. It ignores DestinationRule "+
			defining[usable].Namespace+"/"+defining[usable].Name+", which defines subset "+subset)
	}
	return result.Cause{}
}

// ofRuleSelector removes a workloadSelector, or adds a rule with the subsets for the other clients.
func (s *site) ofRuleSelector(c *result.Cause) (fixes []result.Fix) {
	svc := s.Service(s.Proxy, s.Cluster.Host)
	if svc == nil {
		return nil
	}
	rules := visibleRules(s.Proxy, svc)
	blamed := slices.IndexFunc(rules, func(rule *destinationRule) bool { return rule.Ref() == c.Object })
	defining := slices.IndexFunc(rules, func(rule *destinationRule) bool { return hasSubset(rule, s.Cluster.Subset) })
	if blamed < 0 || defining < 0 {
		return nil
	}
	if scope := s.Scope(s.Proxy); scope != nil && scope.DestinationRule(svc, s.Proxy) != nil {
		return nil // the next cause adds the subset to the rule that applies
	}
	rule := rules[blamed]
	// A traffic policy for some clients must not spread to all, unless the selector was meant for the servers.
	selectsServers := slices.ContainsFunc(s.Proxy.View.EndpointsByPort(svc, s.Cluster.Port), func(e *mesh.Endpoint) bool {
		return e.Labels.Include(rule.Spec.GetWorkloadSelector().GetMatchLabels())
	})
	if hasSubset(rule, s.Cluster.Subset) && (selectsServers || rule.Spec.GetTrafficPolicy() == nil) {
		fix := result.Fix{Object: rule.Ref(), Field: "spec", YAML: "workloadSelector: null"}
		if rule.Namespace != s.Proxy.Namespace && len(rule.Spec.GetExportTo()) > 0 {
			fix.YAML += "\n" + yamltext.Sprintf("exportTo: [%s, %s]", ".", s.Proxy.Namespace)
		}
		fixes = append(fixes, fix)
	}
	return append(fixes, subsetsOnly(rules[defining], rule.Namespace, svc.Host))
}

// subsetsOnly returns a new DestinationRule that has the subsets of another, without its selector and traffic policies.
func subsetsOnly(rule *destinationRule, namespace, host string) result.Fix {
	name := rule.Name + "-subsets"
	lines := []string{yamltext.Sprintf("apiVersion: networking.istio.io/v1\nkind: DestinationRule\n"+
		"metadata: {name: %s, namespace: %s}\nspec:\n  host: %s\n  subsets:", name, namespace, host)}
	for _, subset := range rule.Spec.GetSubsets() {
		lines = append(lines, "  "+SubsetText(subset.GetName(), subset.GetLabels()))
	}
	return result.Fix{Object: result.Ref{Kind: "DestinationRule", Namespace: namespace, Name: name}, YAML: strings.Join(lines, "\n")}
}
