package calls

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
)

// RuleResult explains one RBAC rule's part in a denial.
type RuleResult struct {
	Rule string
	Deny bool
	// Attributes made a DENY rule match, or kept an ALLOW rule from matching.
	Attributes []RequestAttribute
}

// RequestAttribute is a property of a request, as the denying proxy saw it.
type RequestAttribute struct {
	Key   string // in the style of AuthorizationPolicy conditions, such as source.principal or request.headers[x-user]
	Value string // empty: absent
}

// Denial returns the DENY rule that matched, or all ALLOW rules if none matched. It returns nil if RBAC did not end the branch.
func (b *Branch) Denial() (out []RuleResult) {
	r := b.refusal
	if r == nil {
		return nil
	}
	denies := r.rules.GetAction() == rbacv3.RBAC_DENY
	for _, name := range slices.Sorted(maps.Keys(r.rules.GetPolicies())) {
		if denies && name != r.policy {
			continue
		}
		rule := RuleResult{Rule: name, Deny: denies}
		unmet, _ := r.unmet(r.walk.proxy.policyFormula(r.rules.GetPolicies()[name], !denies), denies)
		for _, a := range unmet {
			described := RequestAttribute{Key: a.conditionKey()}
			if value := r.value(a); value != nil {
				described.Value = fmt.Sprint(value)
			}
			rule.Attributes = append(rule.Attributes, described)
		}
		out = append(out, rule)
	}
	return out
}

// unmet returns the attributes that keep f from being true. Of several alternatives it reports the closest, unless all is set.
func (r *refusal) unmet(f formula, all bool) (attributes []attribute, satisfied bool) {
	if f.term != nil {
		return []attribute{f.term.attribute}, f.term.holds(r.value(f.term.attribute)) == yes
	}
	satisfied = !f.any
	for _, part := range f.parts {
		list, ok := r.unmet(part, all)
		switch {
		case ok && f.any:
			return nil, true
		case ok:
		case !f.any || all:
			satisfied = false
			attributes = append(attributes, slices.DeleteFunc(list, func(a attribute) bool { return slices.Contains(attributes, a) })...)
		case len(attributes) == 0 || len(list) > 0 && len(list) < len(attributes):
			attributes = list
		}
	}
	return attributes, satisfied
}

func (a attribute) conditionKey() string {
	switch a.of {
	case ofHeader:
		if key := map[string]string{":method": "request.method", ":authority": "request.host"}[a.name]; key != "" {
			return key
		}
		return "request.headers[" + a.name + "]"
	case ofClaim:
		return "request.auth.claims[" + strings.ReplaceAll(a.name, claimSeparator, "][") + "]"
	case ofUnknown:
		return a.name
	default:
		return map[kind]string{
			ofPath: "request.path", ofPeer: "source.principal", ofSource: "source.ip", ofClient: "remote.ip",
			ofServerName: "connection.sni", ofDestination: "destination.ip", ofPort: "destination.port",
		}[a.of]
	}
}
