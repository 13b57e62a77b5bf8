package cause

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// AliasTarget returns the service to whose routes an ExternalName Service adds a host, or nil.
func (f *Finder) AliasTarget(p *mesh.Proxy, host string) *mesh.Service {
	if alias := f.Service(p, host); alias == nil || alias.Resolution != mesh.Alias {
		return nil
	}
	for _, svc := range p.View.Services {
		if hasAlias(svc.Aliases, host) {
			return f.Service(p, svc.Host)
		}
	}
	return nil
}

func hasAlias(aliases []mesh.AliasName, host string) bool {
	return slices.ContainsFunc(aliases, func(a mesh.AliasName) bool { return a.Host == host })
}

// OfAlias explains why a proxy has no route for an ExternalName Service. That depends on the target, and never on the alias's ports.
func (f *Finder) OfAlias(p *mesh.Proxy, alias *mesh.Service, port int) []result.Cause {
	target := f.AliasTarget(p, alias.Host)
	switch {
	case target == nil:
		return []result.Cause{f.Unread(p.View, alias.ExternalName)}
	case target.Port(port) == nil:
		return []result.Cause{NoPort(target, port)}
	case f.Known(p, target.Host) == nil:
		return f.TurnedAway(p, target.Host)
	}
	scope := f.Scope(p)
	if scope.Sidecar == nil || hasAlias(scope.Service(target.Host).Aliases, alias.Host) {
		return f.TurnedAway(p, target.Host)
	}
	egress := scope.Sidecar.Spec.GetEgress()
	listener := len(egress) - 1 // only the last one can omit the port
	for i := range egress {
		if int(egress[i].GetPort().GetNumber()) == port {
			listener = i
		}
	}
	text := fmt.Sprintf("the Sidecar imports %s, but not its alias %s. Istio matches an alias against the entries for namespace %s",
		target.Host, alias.Host, target.Namespace)
	return []result.Cause{{Object: scope.Sidecar.Ref(), Field: fmt.Sprintf("spec.egress[%d].hosts", listener), Text: text}}
}
