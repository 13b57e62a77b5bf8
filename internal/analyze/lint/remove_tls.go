package lint

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// removeTLS returns the fix that removes the TLS settings of a traffic policy or of one of its ports.
// Istio rejects an empty policy, so the fix also removes the parents that have no other settings.
func removeTLS(rule *destinationRule, field string) result.Fix {
	parent, rest, _ := strings.Cut(field, ".trafficPolicy")
	policy := rule.Spec.GetTrafficPolicy()
	for i, subset := range rule.Spec.GetSubsets() {
		if parent == fmt.Sprintf("spec.subsets[%d]", i) {
			policy = subset.GetTrafficPolicy()
		}
	}
	fix := result.Fix{Object: rule.Ref(), Field: field, YAML: "tls: null"}
	if policy == nil {
		return fix
	}
	policy = proto.CloneOf(policy)
	if rest == "" {
		policy.Tls = nil
	}
	for i, port := range policy.GetPortLevelSettings() {
		hasOnlyTLS := proto.Equal(port, &networking.TrafficPolicy_PortTrafficPolicy{Port: port.GetPort(), Tls: port.GetTls()})
		if hasOnlyTLS && rest == fmt.Sprintf(".portLevelSettings[%d]", i) {
			policy.PortLevelSettings = slices.Delete(policy.PortLevelSettings, i, i+1)
			others, _ := json.Marshal(policy.GetPortLevelSettings()) // cannot fail for a decoded message
			fix.Field = parent + ".trafficPolicy"
			fix.YAML = "portLevelSettings: " + string(others)
			break
		}
	}
	if proto.Size(policy) == 0 {
		fix.Field = parent
		fix.YAML = "trafficPolicy: null"
	}
	return fix
}
