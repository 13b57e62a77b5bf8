package wds

import (
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"
)

// MatchesClient reports whether a rule of a policy in a namespace matches a connection's source. It ignores the rule's other conditions.
func MatchesClient(rule *security.Rule, namespace string, c Connection) bool {
	isOther := func(condition *security.Condition) bool { return !strings.HasPrefix(condition.GetKey(), "source.") }
	policy := &Authorization{Namespace: namespace, Deny: true} // a DENY rule keeps its group despite HTTP fields
	converter{}.addRule(policy, 0, &security.Rule{From: rule.GetFrom(), When: slices.DeleteFunc(slices.Clone(rule.GetWhen()), isOther)})
	return policy.matches(policy.Groups[0], c)
}
