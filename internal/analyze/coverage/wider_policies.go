package coverage

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	security "istio.io/api/security/v1beta1"
	istiotype "istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

type authorizationPolicy = snapshot.Config[*security.AuthorizationPolicy]

// unknownPodCodes mark the gaps for an edited policy whose pods, or their ports, are not in the input.
var unknownPodCodes = []result.GapCode{
	"policy-pods-missing", "policy-ports", "proxy-missing", "ambient-workloads-missing", machinePolicyCode, poolPolicyCode,
}

// relaxWiderPolicies limits the gap for a policy edit that cannot deny a request to the checks of access.
// The gap keeps its code and facts, on which acceptance files depend.
func (c *Comparison) relaxWiderPolicies() {
	settingsAlter := placeholder.SettingsAlter(c.Base.Mesh, c.Head.Mesh)
	gaps := c.Diff.Gaps[:0:0] // an empty list must not become null in JSON
	isReported := map[result.Ref]bool{}
	for _, gap := range c.Diff.Gaps {
		isCandidate := slices.Contains(unknownPodCodes, gap.Code)
		isEdited := slices.ContainsFunc(c.edits, func(edit result.Input) bool { return keyOf(edit.Ref()) == keyOf(gap.Object) })
		if isCandidate && isEdited && c.onlyAllowsMore(keyOf(gap.Object), settingsAlter) {
			gap.Blocks = result.BlocksAccess
			if gap.Code != machinePolicyCode && gap.Code != poolPolicyCode { // no input shows those requests
				policy := gap.Object
				policy.Source = result.Source{}
				if isReported[policy] { // in ambient mode, it has two of these gaps
					continue
				}
				isReported[policy] = true
				gap = effect.Problem("the edit can only allow more requests, but the input does not show which.").
					Next(unseen.SupplyWorkloads).Describe(gap)
			}
		}
		gaps = append(gaps, gap)
	}
	c.Diff.Gaps = gaps
}

// onlyAllowsMore reports whether the edit of a policy denies no new request under any control plane, whatever its pods are.
func (c *Comparison) onlyAllowsMore(policy snapshot.Key, settingsAlter func(snapshot.Key) bool) bool {
	isEnforced := func(view *mesh.View) bool {
		return enforcedPolicy(view, policy) != nil || peerAuthenticationOf(view, policy) != nil
	}
	isSafe := deniesNothingNew
	if policy.Kind == "PeerAuthentication" {
		isSafe = refusesNothingNew
	}
	if !slices.ContainsFunc(slices.Concat(c.Base.Mesh.Views, c.Head.Mesh.Views), isEnforced) {
		return false
	}
	isWider := slices.EqualFunc(c.Base.Mesh.Views, c.Head.Mesh.Views, func(base, head *mesh.View) bool {
		return base.Revision == head.Revision && base.RootNamespace == head.RootNamespace && isSafe(base, head, policy)
	})
	return isWider && !settingsAlter(policy)
}

// deniesNothingNew follows Istio's order: a request must match no DENY rule and, if its pod has any ALLOW policy, one ALLOW rule.
func deniesNothingNew(base, head *mesh.View, policy snapshot.Key) bool {
	before, after := enforcedPolicy(base, policy), enforcedPolicy(head, policy)
	switch {
	case after == nil: // without an ALLOW policy, those of another repository can still apply
		return before == nil || isDeny(before)
	case before == nil:
		return isAllow(after) && slices.ContainsFunc(base.Policies.AuthorizationPolicies, func(other *authorizationPolicy) bool {
			return restrictsPodsOf(base, other, after) && restrictsPodsOf(head, enforcedPolicy(head, other.Key()), after)
		})
	case !hasSameTargets(before, after) || !maps.Equal(selectorOf(before), selectorOf(after)):
		return false
	case isAllow(before) && isAllow(after):
		return includesRules(after.Spec.GetRules(), before.Spec.GetRules())
	}
	return isDeny(before) && isDeny(after) && includesRules(before.Spec.GetRules(), after.Spec.GetRules())
}

// enforcedPolicy returns nil if a control plane does not read the policy, or if it is a dry run.
func enforcedPolicy(view *mesh.View, key snapshot.Key) *authorizationPolicy {
	for _, p := range view.Policies.AuthorizationPolicies {
		if p.Key() == key && !p.IsDryRun() {
			return p
		}
	}
	return nil
}

func isAllow(p *authorizationPolicy) bool {
	return p.Spec.GetAction() == security.AuthorizationPolicy_ALLOW
}

func isDeny(p *authorizationPolicy) bool {
	return p.Spec.GetAction() == security.AuthorizationPolicy_DENY
}

func selectorOf(p *authorizationPolicy) map[string]string {
	return p.Spec.GetSelector().GetMatchLabels()
}

func hasSameTargets(a, b *authorizationPolicy) bool {
	isSame := func(x, y *istiotype.PolicyTargetReference) bool { return proto.Equal(x, y) }
	return slices.EqualFunc(scope.TargetRefs(a.Spec), scope.TargetRefs(b.Spec), isSame)
}

// restrictsPodsOf reports whether p, which can be nil, is an enforced ALLOW policy for all the pods of another policy.
func restrictsPodsOf(view *mesh.View, p, other *authorizationPolicy) bool {
	isEnforcedAllow := p != nil && isAllow(p) && !p.IsDryRun()
	if !isEnforcedAllow || !hasSameTargets(p, other) {
		return false
	}
	isMeshWide := p.Namespace == view.RootNamespace && len(scope.TargetRefs(p.Spec)) == 0
	selectsAll := len(selectorOf(p)) == 0 || snapshot.Selects(selectorOf(p), selectorOf(other))
	return selectsAll && (isMeshWide || p.Namespace == other.Namespace)
}

// includesRules reports whether the wide rules match every request that the narrow ones match.
func includesRules(wide, narrow []*security.Rule) bool {
	for _, rule := range narrow {
		if !slices.ContainsFunc(wide, func(other *security.Rule) bool { return includesMatch(other.ProtoReflect(), rule.ProtoReflect()) }) {
			return false
		}
	}
	return true
}

// includesMatch reports whether two parts of rules differ only in that the wide one lists more values, or excludes fewer.
// A further field or entry does not qualify, because one HTTP field disables a whole ALLOW rule on a TCP port. A further peer does.
func includesMatch(wide, narrow protoreflect.Message) bool {
	fields := narrow.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		if wide.Has(field) != narrow.Has(field) || !includesField(field, wide.Get(field), narrow.Get(field)) {
			return false
		}
	}
	return true
}

func includesField(field protoreflect.FieldDescriptor, wide, narrow protoreflect.Value) bool {
	includesMessage := func(a, b protoreflect.Value) bool { return includesMatch(a.Message(), b.Message()) }
	switch {
	case field.Name() == "from":
		isAddedPeer := func(from protoreflect.Value) bool {
			return namesPeers(from) && !slices.ContainsFunc(elementsOf(narrow), from.Equal)
		}
		return slices.EqualFunc(elementsOf(wide), elementsOf(narrow), includesMessage) ||
			slices.EqualFunc(slices.DeleteFunc(elementsOf(wide), isAddedPeer), elementsOf(narrow), includesMessage)
	case field.IsList() && field.Message() != nil:
		return slices.EqualFunc(elementsOf(wide), elementsOf(narrow), includesMessage)
	case field.IsList() && strings.HasPrefix(string(field.Name()), "not_"):
		return containsAll(elementsOf(narrow), elementsOf(wide))
	case field.IsList():
		return containsAll(elementsOf(wide), elementsOf(narrow))
	case field.Message() != nil:
		return includesMessage(wide, narrow)
	}
	return wide.Equal(narrow)
}

// namesPeers reports whether an entry of a rule's sources has only fields that also work for TCP and in ztunnel.
func namesPeers(entry protoreflect.Value) bool {
	from, _ := entry.Message().Interface().(*security.Rule_From)
	s := from.GetSource()
	return proto.Equal(s, &security.Source{
		Principals: s.GetPrincipals(), Namespaces: s.GetNamespaces(), ServiceAccounts: s.GetServiceAccounts(), IpBlocks: s.GetIpBlocks(),
	})
}

func containsAll(list, values []protoreflect.Value) bool {
	return !slices.ContainsFunc(values, func(v protoreflect.Value) bool { return !slices.ContainsFunc(list, v.Equal) })
}

func elementsOf(list protoreflect.Value) (elements []protoreflect.Value) {
	for i := range list.List().Len() {
		elements = append(elements, list.List().Get(i))
	}
	return elements
}
