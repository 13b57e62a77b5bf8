package explain

import (
	"slices"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withGatewayAddress extends the causes of a denial if a policy behind a gateway tests the address of the client.
// Unlike ztunnel, Envoy can take remoteIpBlocks from the X-Forwarded-For header.
func (t *traced) withGatewayAddress(causes []result.Cause) []result.Cause {
	from := t.step.Flow.From
	if from == nil || !from.IsGateway() || from == t.step.Flow.At {
		return causes
	}
	testsAddress := func(rule *security.Rule) bool {
		return cause.TestsSourceAddress(rule) || t.end.Path.Outcome.DeniedByZtunnel && cause.TestsRemoteAddress(rule)
	}
	for _, c := range causes {
		policy := snapshot.Find(t.mesh.Snapshot.In(c.Object.Cluster).AuthorizationPolicies, inventory.KeyOf(c.Object))
		if policy != nil && slices.ContainsFunc(policy.Spec.GetRules(), testsAddress) {
			return append(causes, result.Cause{Object: t.causes.Owner(from.Pod), Text: "the destination sees the address of this gateway " +
				"instead of the client's. To restrict external clients by address, apply the policy to the gateway"})
		}
	}
	return causes
}
