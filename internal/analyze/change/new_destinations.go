package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// newDestinationOf returns the host of the Service that denies a request, if other Services answered that request before.
func newDestinationOf(v *verdict) string {
	if v.After.Worst == nil || !v.After.Worst.IsDenied() || len(v.Before.Backends) == 0 {
		return ""
	}
	host := v.After.Worst.Backend().Host
	for _, earlier := range v.Before.Backends {
		if earlier.Host == host {
			return ""
		}
	}
	return host
}

func isSecurityPolicy(in *result.Input) bool {
	kind := in.Ref().Kind
	return kind == "AuthorizationPolicy" || kind == "RequestAuthentication"
}

func isCausedByPolicy(d *result.Diff, c *result.CallChange) bool {
	return c.NewDestination != "" && slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		return isSecurityPolicy(&in) && slices.Contains(c.Causes, in.ID)
	})
}
