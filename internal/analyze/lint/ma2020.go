package lint

import (
	"fmt"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// istiod ranks endpoints by failover settings only for clusters with outlier detection (Istio
// pilot/pkg/networking/core/loadbalancer). A subset's policy completes that of the rule.
var failoverWithoutDetection = &Rule{
	ID: "MA2020", Name: "failover-without-detection", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"DestinationRule"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, rule := range view.DestinationRules {
				all := rule.Spec.GetTrafficPolicy()
				check := func(field string, policy *networking.TrafficPolicy) {
					setting := policy.GetLoadBalancer().GetLocalityLbSetting()
					off := setting.GetEnabled() != nil && !setting.GetEnabled().GetValue()
					if off || setting == nil || len(setting.GetDistribute()) > 0 || policy.GetOutlierDetection() != nil ||
						all.GetOutlierDetection() != nil {
						return
					}
					p.Report(result.Finding{
						Object: rule.Ref(), Field: field + ".loadBalancer.localityLbSetting",
						Message: "locality failover has no effect without outlierDetection",
						Cause:   "istiod does not prioritize endpoints by locality, so requests go to all localities.",
						Fix:     []result.Fix{{Object: rule.Ref(), Field: field, YAML: "outlierDetection: {consecutive5xxErrors: 5, interval: 10s, baseEjectionTime: 30s}"}},
					})
				}
				if rule.MadeOf != nil {
					continue
				}
				check("spec.trafficPolicy", all)
				for i, subset := range rule.Spec.GetSubsets() {
					check(fmt.Sprintf("spec.subsets[%d].trafficPolicy", i), subset.GetTrafficPolicy())
				}
			}
		}
	},
}
