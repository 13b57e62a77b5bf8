package cause

import (
	"fmt"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// TLSSetting is what a rule says of how TLS is opened to a cluster.
type TLSSetting struct {
	*networking.ClientTLSSettings
	Policy string // the field of the traffic policy that has it
}

// TLSFor finds it: the subset decides before the whole, and there a port before all (Istio
// pilot/pkg/networking/core/cluster_traffic_policy.go). Without settings: the rule has none.
func TLSFor(rule *snapshot.Config[*networking.DestinationRule], cluster envoy.ClusterName) TLSSetting {
	in := func(policy *networking.TrafficPolicy, field string) TLSSetting {
		for i, port := range policy.GetPortLevelSettings() {
			if int(port.GetPort().GetNumber()) == cluster.Port { // replaces the whole policy, even without tls
				return TLSSetting{port.GetTls(), fmt.Sprintf("%s.portLevelSettings[%d]", field, i)}
			}
		}
		return TLSSetting{policy.GetTls(), field}
	}
	for i, subset := range rule.Spec.GetSubsets() {
		if subset.GetName() != cluster.Subset {
			continue
		}
		found := in(subset.GetTrafficPolicy(), fmt.Sprintf("spec.subsets[%d].trafficPolicy", i))
		if found.ClientTLSSettings != nil || found.PortLevel() {
			return found
		}
	}
	return in(rule.Spec.GetTrafficPolicy(), "spec.trafficPolicy")
}

// PortLevel reports whether the setting comes from an entry of portLevelSettings.
func (s TLSSetting) PortLevel() bool { return strings.Contains(s.Policy, ".portLevelSettings[") }

// NotOriginated explains why a proxy sends plaintext to a cluster that has a DestinationRule. It returns nothing if the
// rule is nil or has no TLS settings.
func NotOriginated(rule *snapshot.Config[*networking.DestinationRule], cluster envoy.ClusterName) []result.Cause {
	if rule == nil {
		return nil
	}
	tls, field, text := TLSFor(rule, cluster), "", ""
	switch {
	case tls.ClientTLSSettings != nil && tls.GetMode() == networking.ClientTLSSettings_DISABLE:
		return nil
	case tls.GetCredentialName() != "":
		field, text = ".tls.credentialName", "sidecars use credentialName only if the DestinationRule has a workloadSelector. "+
			"This DestinationRule has no workloadSelector, so sidecars do not originate TLS"
	case tls.ClientTLSSettings == nil && rule.Spec.GetTrafficPolicy().GetTls().GetMode() != networking.ClientTLSSettings_DISABLE:
		text = "port-level settings do not inherit spec.trafficPolicy.tls, so proxies do not originate TLS"
	default:
		return nil
	}
	return []result.Cause{{Object: rule.Ref(), Field: rule.Field(tls.Policy + field), Text: text}}
}
