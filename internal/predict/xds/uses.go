package xds

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// commonUses are the Uses of a default scope without its overrides.
type commonUses struct {
	once sync.Once
	refs []result.Ref
}

// SplitUses divides Uses into a list that similar scopes share, and the rest. The lists can overlap, and must not be changed.
func (s *ScopeResult) SplitUses() (common, own []result.Ref) {
	added, onlyAdds := s.scope.AddedDependencies()
	if s.uses == nil || !onlyAdds || s.scope.Kind != mesh.SidecarProxy {
		return nil, s.usesOf(s.scope)
	}
	s.uses.once.Do(func() { s.uses.refs = s.usesOf(s.scope.WithoutOverrides()) })
	for _, m := range added {
		own = append(own, m.Ref())
	}
	for _, host := range s.scope.Overrides().Services {
		svc := s.scope.Service(host)
		own = s.appendService(own, svc, s.hasCluster(svc))
	}
	return s.uses.refs, own
}

func (s *ScopeResult) hasCluster(svc *scope.Service) bool {
	isOfService := func(r *result.Resource) bool { return r != nil && r.Service == svc.Host }
	hasUsualName := len(svc.Ports) > 0 && isOfService(xdslist.Find(s.Resources.CDS, envoy.OutboundCluster(svc.Ports[0].Number, "", svc.Host)))
	return hasUsualName || slices.ContainsFunc(s.Resources.CDS, isOfService)
}

func (s *ScopeResult) usesOf(of *scope.Scope) []result.Ref {
	if of.Kind == mesh.WaypointProxy {
		return nil
	}
	dependencies := of.DependsOn()
	out := make([]result.Ref, 0, len(dependencies))
	for _, m := range dependencies {
		out = append(out, m.Ref())
	}
	sent := make(map[string]bool, len(of.Services))
	for _, r := range s.Resources.CDS {
		sent[r.Service] = true
	}
	for _, svc := range of.Visible {
		out = s.appendService(out, svc, sent[svc.Host])
	}
	return out
}

// appendService adds a service unless a cluster identifies it. A cluster's name has the host, but not the service's namespace.
func (s *ScopeResult) appendService(uses []result.Ref, svc *scope.Service, hasCluster bool) []result.Ref {
	if !hasCluster {
		return append(uses, svc.Ref)
	}
	view := s.scope.View
	isElsewhere := func(other *mesh.Service) bool { return other.Namespace != svc.Namespace }
	if slices.ContainsFunc(view.ServicesByHost(svc.Host), isElsewhere) {
		return append(uses, view.Service(svc.Host, svc.Namespace).Ref) // the definition that result.Service names
	}
	return uses
}
