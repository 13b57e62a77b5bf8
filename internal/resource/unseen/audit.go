package unseen

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func isAssumed(p result.Proxy) bool { return p.AssumedFor != "" }

// SidecarsOf returns the assumed sidecars of an audit, with that of OtherNamespace last.
func SidecarsOf(a *result.Audit) []result.Proxy {
	var named, other []result.Proxy
	for i := range a.Proxies {
		switch p := a.Proxies[i]; {
		case !isAssumed(p):
		case p.Namespace == OtherNamespace:
			other = append(other, p)
		default:
			named = append(named, p)
		}
	}
	return append(named, other...)
}

// WithoutSidecars returns an audit without its assumed sidecars, and without the groups and services that only those have.
func WithoutSidecars(a *result.Audit) *result.Audit {
	if !slices.ContainsFunc(a.Proxies, isAssumed) {
		return a
	}
	out := *a
	out.Proxies = slices.DeleteFunc(slices.Clone(a.Proxies), isAssumed)
	groups := map[string]bool{}
	for i := range out.Proxies {
		groups[out.Proxies[i].Group] = true
	}
	out.Groups = slices.DeleteFunc(slices.Clone(a.Groups), func(g result.Group) bool { return !groups[g.ID] })
	out.Services = slices.DeleteFunc(slices.Clone(a.Services), func(s result.Service) bool { return s.Proxies == 0 })
	out.Remainder = slices.DeleteFunc(slices.Clone(a.Remainder), func(r result.Remainder) bool { return r.Proxies == 0 })
	return &out
}
