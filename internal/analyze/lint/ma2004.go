package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var destinationRuleNotConsulted = &Rule{
	ID: "MA2004", Name: "destinationrule-not-consulted", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, rule := range p.unusedRules() {
			host := rule.view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)
			switch {
			case rule.why != nil && !rule.why.Superseded:
				var fixes []result.Fix
				services := rule.view.ServicesByHost(host)
				if len(services) > 0 && host == rule.Spec.GetHost() && !rule.isNameTakenIn(services[0].Namespace) {
					fixes = []result.Fix{{Object: rule.Ref(), Field: "metadata", YAML: yamltext.Sprintf("namespace: %s", services[0].Namespace)}}
				}
				p.Report(result.Finding{
					Object: rule.Ref(), Field: rule.why.Field, Fix: fixes,
					Message: "DestinationRule applies to no proxies",
					Cause:   sentence(rule.why.Text),
				})
			case rule.why == nil && !p.holds(host):
				p.NotJudged(rule.Ref(), "host %s is not defined in the input", host)
			case rule.why == nil:
				f := result.Finding{
					Object: rule.Ref(), Field: "spec.host",
					Message: "DestinationRule matches no service",
					Cause:   fmt.Sprintf("No Service or ServiceEntry defines %s.", host),
				}
				if meant := rule.view.Nearest(host); meant != "" {
					f.Cause += didYouMean(meant)
					f.Fix = []result.Fix{{Object: rule.Ref(), Field: "spec", YAML: yamltext.Sprintf("host: %s", meant)}}
				}
				p.Report(f).missing = missingHost(host)
			}
		}
	},
}

// isNameTakenIn reports whether moving the rule to a namespace would overwrite another DestinationRule.
func (r unusedRule) isNameTakenIn(namespace string) bool {
	key := snapshot.Key{Kind: r.Kind, Namespace: namespace, Name: r.Name}
	return snapshot.Find(r.view.Home.Snapshot.DestinationRules, key) != nil
}
