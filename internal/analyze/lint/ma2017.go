package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var portSettingUnused = &Rule{
	ID: "MA2017", Name: "port-setting-unused", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"DestinationRule", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, rule := range view.DestinationRules {
				services := view.ServicesByHost(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace))
				if rule.MadeOf != nil || len(services) == 0 || p.isAssumedService(view, services[0].Host) { // its ports are guesses
					continue
				}
				p.portSettings(rule, services, "spec.trafficPolicy", rule.Spec.GetTrafficPolicy())
				for i, subset := range rule.Spec.GetSubsets() {
					p.portSettings(rule, services, fmt.Sprintf("spec.subsets[%d].trafficPolicy", i), subset.GetTrafficPolicy())
				}
			}
		}
	},
}

// portSettings tells of settings for ports that the services of a rule do not have.
func (p *Pass) portSettings(rule *destinationRule, services []*mesh.Service, field string, policy *networking.TrafficPolicy) {
	for i, setting := range policy.GetPortLevelSettings() {
		number := int(setting.GetPort().GetNumber())
		if number == 0 || slices.ContainsFunc(services, func(svc *mesh.Service) bool { return svc.Port(number) != nil }) {
			continue
		}
		var has []string
		for _, port := range services[0].Ports {
			has = append(has, fmt.Sprint(port.Number))
		}
		f := result.Finding{
			Object: rule.Ref(), Field: fmt.Sprintf("%s.portLevelSettings[%d].port.number", field, i),
			Message: fmt.Sprintf("portLevelSettings for port %d have no effect", number),
			Cause:   fmt.Sprintf("%s has only these ports: %s.", services[0].Host, strings.Join(has, ", ")),
		}
		if len(has) == 1 {
			f.Fix = []result.Fix{{Object: rule.Ref(), Field: fmt.Sprintf("%s.portLevelSettings[%d].port", field, i), YAML: "number: " + has[0]}}
		}
		p.Report(f)
	}
}
