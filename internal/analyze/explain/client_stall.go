package explain

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// clientStallCauses explains why the listener of the client's sidecar waits for data, and why the request uses that listener.
func clientStallCauses(t *traced) []result.Cause {
	causes := t.orElse(inspectedServices(t), func(t *traced) []result.Cause {
		return []result.Cause{{Object: t.causes.Owner(t.caller.Pod), Text: "the sidecar's listener for this port inspects the " +
			"client's first bytes. Check the Sidecar's egress listeners, TLS routes and EnvoyFilters"}}
	})
	if t.end.Path.WithoutStall.Fate == calls.PassedOn {
		causes = append(causes, bypassCauses(t)...)
	}
	return causes
}

// inspectedServices names some of the services that need an inspector in the wildcard listener of the request's port.
func inspectedServices(t *traced) (causes []result.Cause) {
	const shown = 3
	isNamed := map[result.Ref]bool{}
	for _, svc := range t.causes.Scope(t.caller).Services {
		port := svc.Port(t.target.Port)
		if port == nil || isNamed[svc.Ref] || !needsWildcardInspector(svc.Service, port.Protocol) {
			continue
		}
		isNamed[svc.Ref] = true
		causes = append(causes, result.Cause{Object: svc.Ref, Field: "spec.ports", Text: fmt.Sprintf(
			"port %d is not declared as TCP, so the client's sidecar waits for data on that port before it connects to a server", port.Number)})
	}
	return causes[:min(len(causes), shown)]
}

func needsWildcardInspector(svc *mesh.Service, protocol mesh.Protocol) bool {
	hasOwnListener := svc.Kubernetes || dataplane.DeclaredRange(svc).IsSingleIP()
	return protocol.IsHTTP() || !hasOwnListener && (protocol.IsTLS() || protocol.IsAuto())
}
