package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// checkHiddenProviders reports the Sidecars that stop importing services while a proxy uses an extension provider
// whose service is unknown. Without its cluster, Envoy denies requests, loses telemetry or rejects listeners.
func (c *Comparison) checkHiddenProviders() {
	if !slices.ContainsFunc(c.Diff.Changes, func(change result.Change) bool { return change.Kind == result.Lost }) {
		return
	}
	before := map[string]*mesh.Proxy{}
	for _, pod := range c.Base.Pods() {
		if pod.HasProxy() {
			before[result.InCluster(workloadName(pod), pod.Cluster)] = pod.Proxy()
		}
	}
	scopers := map[*mesh.View]*scope.Scoper{}
	scopeOf := func(p *mesh.Proxy) *scope.Scope {
		if scopers[p.View] == nil {
			scopers[p.View] = scope.NewScoper(p.View, scope.NewRecorder())
		}
		return scopers[p.View].For(p)
	}
	for _, pod := range c.Head.Pods() {
		name := result.InCluster(workloadName(pod), pod.Cluster)
		previous := before[name]
		if previous == nil || !pod.HasProxy() || !c.Selects(pod) {
			continue
		}
		delete(before, name) // one replica is enough
		uses := scope.UnknownProviders(pod.Proxy())
		if len(uses) == 0 {
			continue
		}
		if s := scopeOf(pod.Proxy()); s.Sidecar != nil && stopsImporting(scopeOf(previous), s) {
			by := uses[0].By
			c.gaps.Block("provider-not-imported", s.Sidecar.Ref(),
				"This Sidecar no longer imports some services, and extension provider %s (used by %s %s/%s) might need one of them. To check this, "+
					"supply the mesh configuration with --mesh-config.", uses[0].Name, by.Kind, by.Namespace, by.Name)
		}
	}
}

// stopsImporting reports whether a scope loses a service that is still in the mesh.
func stopsImporting(before, after *scope.Scope) bool {
	return slices.ContainsFunc(before.Services, func(svc *scope.Service) bool {
		return after.Service(svc.Host) == nil && after.View.ServicesByHost(svc.Host) != nil
	})
}
