package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// gainsMutualTLS reports a request that failed only because the client's proxy sent plaintext, as to a host that its Sidecar omits.
// ztunnel enforces STRICT mode with a policy, whereas a sidecar has no filter chain. Neither decides on the client's identity.
func (v *verdict) gainsMutualTLS() bool {
	client := v.Client.Pods[reach.Base]
	if v.category != fixed || client == nil || !client.HasProxy() {
		return false
	}
	lacksTLS := func(p dataplane.Path) bool { return p.Last().Authorization.RequiresMTLS() }
	isUnauthorized := func(p dataplane.Path) bool { return p.IsDenied() && !lacksTLS(p) }
	isPlaintext := func(p dataplane.Path) bool {
		return !slices.ContainsFunc(p.Steps, func(s *dataplane.Step) bool { return s.Flow.Tunnel != nil })
	}
	return lacksTLS(*v.Before.Worst) && !slices.ContainsFunc(v.Before.Paths, isUnauthorized) &&
		!slices.ContainsFunc(v.After.Paths, isPlaintext)
}
