package access

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Conditions are the values that Filter accepts.
var Conditions = []string{"exposed", "plaintext", "no-policy", "no-proxy"}

// hostsByCondition returns the Services that meet each condition.
func hostsByCondition(r *result.AccessReport) map[string]map[string]bool {
	hasPolicy := map[string]bool{} // a policy at a gateway does not protect the service itself
	for i := range r.Entries {
		e := &r.Entries[i]
		hasPolicy[e.Host] = hasPolicy[e.Host] || e.ClientKind != result.ClientExternal && e.TLS != nil && !e.WithoutPolicy
	}
	hosts := map[string]map[string]bool{}
	for _, condition := range Conditions {
		hosts[condition] = map[string]bool{}
	}
	for i := range r.Entries {
		e := &r.Entries[i]
		for condition, met := range map[string]bool{
			"exposed":   e.ClientKind == result.ClientExternal,
			"plaintext": e.TLS != nil && e.TLS.Mode == plaintext && !e.TLS.Application,
			"no-policy": e.WithoutPolicy && !hasPolicy[e.Host],
			"no-proxy":  e.ClientKind == result.ClientWithoutProxy,
		} {
			if met && e.Service != "" {
				hosts[condition][e.Host] = true
			}
		}
	}
	return hosts
}

// Filter keeps the Services that meet all conditions.
func Filter(r *result.AccessReport, conditions []string) {
	hosts := hostsByCondition(r)
	fails := func(t result.AccessTarget) bool {
		return slices.ContainsFunc(conditions, func(condition string) bool { return !hosts[condition][t.Host] })
	}
	r.Entries = slices.DeleteFunc(r.Entries, func(e result.AccessEntry) bool { return fails(e.AccessTarget) })
	r.Unreachable = slices.DeleteFunc(r.Unreachable, fails)
	r.Only, r.Summary = conditions, summarize(r)
}
