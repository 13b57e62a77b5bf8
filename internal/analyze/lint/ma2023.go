package lint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// An entry of portLevelSettings replaces the whole traffic policy (Istio pilot/pkg/networking/util, GetPortLevelTrafficPolicy).
var portSettingsDropPolicy = &Rule{
	ID: "MA2023", Name: "port-settings-drop-policy", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"DestinationRule", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, rule := range view.DestinationRules {
				if rule.MadeOf != nil {
					continue
				}
				services, general := view.ServicesByHost(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)), rule.Spec.GetTrafficPolicy()
				p.reportDroppedSettings(rule, services, "spec.trafficPolicy", general, nil)
				for i, subset := range rule.Spec.GetSubsets() {
					p.reportDroppedSettings(rule, services, fmt.Sprintf("spec.subsets[%d].trafficPolicy", i), subset.GetTrafficPolicy(), general)
				}
			}
		}
	},
}

// droppedSettings returns the settings of a policy and its parent that a port's entry omits, by field name. It ignores a choice of
// load balancing algorithm and Istio mutual TLS, because the defaults that replace them serve the same purpose.
func droppedSettings(port *networking.TrafficPolicy_PortTrafficPolicy, policy, parent *networking.TrafficPolicy) map[string]any {
	dropped := map[string]any{}
	if pool := cmp.Or(policy.GetConnectionPool(), parent.GetConnectionPool()); pool != nil && port.GetConnectionPool() == nil {
		dropped["connectionPool"] = pool
	}
	if detection := cmp.Or(policy.GetOutlierDetection(), parent.GetOutlierDetection()); detection != nil && port.GetOutlierDetection() == nil {
		dropped["outlierDetection"] = detection
	}
	balancer := cmp.Or(policy.GetLoadBalancer(), parent.GetLoadBalancer())
	if (balancer.GetConsistentHash() != nil || balancer.GetLocalityLbSetting() != nil) && port.GetLoadBalancer() == nil {
		dropped["loadBalancer"] = balancer
	}
	if tls := cmp.Or(policy.GetTls(), parent.GetTls()); tls != nil && tls.GetMode() != networking.ClientTLSSettings_ISTIO_MUTUAL &&
		port.GetTls() == nil {
		dropped["tls"] = tls
	}
	return dropped
}

func (p *Pass) reportDroppedSettings(
	rule *destinationRule, services []*mesh.Service, field string, policy, parent *networking.TrafficPolicy,
) {
	entries := policy.GetPortLevelSettings()
	entryFor := func(port mesh.Port) int {
		return slices.IndexFunc(entries, func(e *networking.TrafficPolicy_PortTrafficPolicy) bool {
			return int(e.GetPort().GetNumber()) == port.Number
		})
	}
	inherited, used := len(services) == 0, map[int]bool{} // inherited: some port keeps the general policy, or may keep it
	for _, svc := range services {
		for _, port := range svc.Ports {
			used[entryFor(port)], inherited = true, inherited || entryFor(port) < 0
		}
	}
	for i, entry := range entries {
		dropped := droppedSettings(entry, policy, parent)
		if inherited {
			delete(dropped, "tls") // an entry without tls is the usual way to exempt one port
		}
		if len(dropped) == 0 || len(services) > 0 && !used[i] { // otherwise see MA2017
			continue
		}
		f := result.Finding{
			Object: rule.Ref(), Field: fmt.Sprintf("%s.portLevelSettings[%d]", field, i),
			Message: fmt.Sprintf("port %d loses the DestinationRule's %s", entry.GetPort().GetNumber(),
				strings.Join(slices.Sorted(maps.Keys(dropped)), " and ")),
			Cause: "An entry of portLevelSettings replaces the whole traffic policy for its port, and inherits nothing.",
		}
		if inherited {
			f.Severity = result.SeverityInfo
		} else {
			f.Cause += " Every port of the service has such an entry."
		}
		if text, err := yaml.Marshal(dropped); err == nil {
			f.Fix = []result.Fix{{Object: f.Object, Field: f.Field, YAML: strings.TrimSpace(string(text))}}
		}
		p.Report(f)
	}
}
