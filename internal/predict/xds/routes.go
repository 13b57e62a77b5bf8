package xds

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// routeFunc builds a route configuration. It returns nil if istiod sends none with that name.
type routeFunc func(s *scope.Scope, p *mesh.Proxy, name string) *result.Resource

// addSidecarRoutes adds the route configurations that a sidecar's listeners refer to. It builds them once for all zones.
func (b *Builder) addSidecarRoutes(sh *shared, s *scope.Scope, p *mesh.Proxy) {
	if sh.omitsRoutes {
		return
	}
	cache := b.zoneCacheOf(s, p)
	if cache.routes == nil {
		cache.editable = map[string]bool{}
		sh.routes = b.alikeRoutesOf(s)
		cache.routes = b.routesOf(sh, s, p, sh.listeners.names, func(s *scope.Scope, p *mesh.Proxy, name string) *result.Resource {
			r := b.earlierRoute(sh, s, p, name)
			if r == nil {
				r = b.routes.Sidecar(s, p, name, sh.routes)
				cache.editable[name] = b.routes.Editable(name)
			}
			return r
		})
	}
	sh.editable = cache.editable
	sh.use("rds", cache.routes)
}

// routesOf builds a scope's route configurations, and divides their bytes among the services.
func (b *Builder) routesOf(sh *shared, s *scope.Scope, p *mesh.Proxy, names []string, build routeFunc) *list {
	var divided, others []*result.Resource
	var fans []*run.Fan
	for _, name := range names {
		if b.run.Omits(name) && !patchesRoutes(b.patcher.For(p)) {
			continue
		}
		r := build(s, p, name)
		if r == nil {
			continue
		}
		own := b.routes.FansOf(r)
		if own == nil && sh.routes != nil && r.SharedParts != nil && r.Service == "" {
			own = append(b.fansOfList(s, r), b.overridesFan(s, r))
		}
		if own == nil {
			others = append(others, r)
			continue
		}
		divided = append(divided, r)
		fans = append(fans, own...)
	}
	sortByName(others)
	l := b.listOf(s, others)
	for _, r := range divided {
		l.resources = append(l.resources, r)
		l.bytes += r.Bytes
	}
	sortByName(l.resources)
	l.fans = append(l.fans, fans...)
	return l
}

// fansOfList have the services' bytes in the virtual hosts that a route configuration shares with other scopes. Their rest
// is the negative of their sum, which overridesFan includes.
func (b *Builder) fansOfList(s *scope.Scope, r *result.Resource) (fans []*run.Fan) {
	fanOf := func(parts []*result.Part) *run.Fan { return b.sumOf(s, []*result.Resource{{SharedParts: parts}}).fan }
	// A route can import a Kubernetes Service in place of the ServiceEntry that the virtual host is built from (SC-20).
	isAmbiguous := func(host string) bool { return s.Service(host).Kubernetes && len(s.View.ServicesByHost(host)) > 1 }
	switch overrides := s.Overrides(); {
	case slices.ContainsFunc(overrides.Services, isAmbiguous):
		return append(fans, fanOf(r.SharedParts))
	case len(overrides.Services)+len(overrides.Routes) > 0:
		for _, fan := range b.partFans.Of(r.SharedParts, fanOf) {
			fans = append(fans, fan)
		}
		return fans
	}
	key := xdslist.KeyOfParts(r)
	if b.listFans[key] == nil {
		b.listFans[key] = fanOf(r.SharedParts)
	}
	return append(fans, b.listFans[key])
}

// overridesFan has the bytes that overrides add to their services. Its rest is all other bytes of the route configuration.
func (b *Builder) overridesFan(s *scope.Scope, r *result.Resource) *run.Fan {
	fan := &run.Fan{Rest: r.Bytes}
	for _, override := range r.Overrides {
		added := override.Part.Bytes - r.SharedParts[override.Position].Bytes
		b.run.Fans.Add(fan, b.run.ServiceID(s, override.Part.Service), added)
		fan.Rest -= added
	}
	return b.run.Fans.Done(fan)
}
