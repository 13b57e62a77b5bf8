package mesh

import (
	"slices"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// panicGaps notes what makes istiod itself fall over while it computes, so that
// nobody can tell what proxies get. Both were seen with 1.31; the second ends
// with 1.32.
func (v *View) panicGaps(g *gaps) {
	if !v.Version.AtLeast(1, 31, 0) {
		return
	}
	for _, p := range v.Config.GetExtensionProviders() {
		_, lightstep := p.GetProvider().(*meshconfig.MeshConfig_ExtensionProvider_Lightstep)
		if lightstep && slices.Contains(v.Config.GetDefaultProviders().GetTracing(), p.GetName()) {
			g.all("the default tracing provider " + p.GetName() + " uses Lightstep, which makes istiod panic. " +
				"The proxy configuration cannot be predicted")
		}
	}
	if v.Behaviours.DynamicDNSBalancing {
		return
	}
	for _, svc := range v.Services {
		if svc.Resolution != DynamicDNS {
			continue
		}
		for _, rule := range v.DestinationRules {
			if hostname.Overlap(rule.Spec.GetHost(), svc.Host) && detectsOutliers(rule.Spec) {
				g.unmodelled(rule.Ref(), "outlier detection for "+svc.Host+" makes istiod 1.31 panic, "+
					"because the host has resolution DYNAMIC_DNS (istio/istio#61433). The proxy configuration cannot be predicted")
			}
		}
	}
}

func detectsOutliers(rule *networking.DestinationRule) bool {
	policies := []*networking.TrafficPolicy{rule.GetTrafficPolicy()}
	for _, subset := range rule.GetSubsets() {
		policies = append(policies, subset.GetTrafficPolicy())
	}
	return slices.ContainsFunc(policies, func(p *networking.TrafficPolicy) bool {
		return p.GetOutlierDetection() != nil || slices.ContainsFunc(p.GetPortLevelSettings(), func(port *networking.TrafficPolicy_PortTrafficPolicy) bool {
			return port.GetOutlierDetection() != nil
		})
	})
}
