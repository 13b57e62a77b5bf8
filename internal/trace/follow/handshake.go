package follow

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ReadsPlaintext tells whether the last proxy has ended no TLS: what it finds in a connection
// that is no HTTP may be some.
func (e *End) ReadsPlaintext() bool {
	at := e.Last().Branch.At(calls.Chain)
	if at == nil {
		return false
	}
	chain, _ := at.Message.(*listenerv3.FilterChain)
	return chain.GetTransportSocket() == nil
}

// FailsHandshake tells whether a call ended because the server, or its proxy, does not take
// the TLS or the plaintext that the proxy before it sends.
func (e *End) FailsHandshake() bool {
	last := &e.Last().Branch
	switch reason := e.Path.Outcome.Reason; {
	case reason == dataplane.MTLSWithoutSidecar, reason == dataplane.MTLSToExternalHost:
		return true
	case e.Path.Outcome.DeniedByZtunnel:
		return e.Path.Last().Authorization.RequiresMTLS()
	case len(e.Rounds) < 2 || last.Outcome.Fate != calls.Refused:
		return false
	case reason == dataplane.MTLSToExcludedPort, reason == dataplane.WrongServerIdentity:
		return true
	case len(last.Steps) > 0 && last.Steps[len(last.Steps)-1].Stage > calls.Chain:
		return false
	case last.Outcome.Flag != "DPE":
		return true
	}
	up := e.Rounds[len(e.Rounds)-2].Branch.Upstream
	return e.ReadsPlaintext() && up != nil && slices.ContainsFunc(up.Endpoints, func(to calls.Endpoint) bool { return to.TLS != nil })
}
