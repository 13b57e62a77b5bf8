package xds

import (
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// routeFunc builds a route configuration. It returns nil if istiod sends none with that name.
type routeFunc func(s *scope.Scope, p *mesh.Proxy, name string) *result.Resource

// addRoutes adds a scope's route configurations, and divides their bytes among the services.
func (b *Builder) addRoutes(sh *shared, s *scope.Scope, p *mesh.Proxy, names []string, build routeFunc) {
	var divided, others []*result.Resource
	var fans []*run.Fan
	for _, name := range names {
		r := build(s, p, name)
		if r == nil {
			continue
		}
		own := b.routes.FansOf(r)
		if own == nil {
			own = b.sharedFans(s, r)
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
	sh.use("rds", l)
	for _, f := range fans {
		sh.fans = append(sh.fans, TypeFan{"rds", f})
	}
}

// routeKey identifies a route configuration in the scopes that import the same services.
type routeKey struct {
	common *scope.Common
	name   string
}

type dividedRoute struct {
	*result.Resource
	fan *run.Fan
}

// sharedFans divides a route configuration into the fan of another namespace and a small difference, because namespaces
// without a Sidecar differ only in the short names of their own services. It returns nil if there is nothing to share.
func (b *Builder) sharedFans(s *scope.Scope, r *result.Resource) []*run.Fan {
	key := routeKey{s.Overrides().Common, r.Name}
	if key.common == nil || r.Service != "" || edits.NoShortcuts {
		return nil
	}
	if base, found := b.dividedRoutes[key]; found {
		if difference := b.fanDifference(s, base.Resource, r); difference != nil {
			return []*run.Fan{base.fan, difference}
		}
	}
	fan := b.listOf(s, []*result.Resource{r}).fan
	b.dividedRoutes[key] = dividedRoute{r, fan}
	return []*run.Fan{fan}
}

// fanDifference returns nil if two route configurations have different services, or if r makes a better base for the next scope.
func (b *Builder) fanDifference(s *scope.Scope, base, r *result.Resource) *run.Fan {
	if base.PartCount() != r.PartCount() {
		return nil
	}
	fan := &run.Fan{Rest: r.Bytes - base.Bytes}
	defer b.run.Fans.Done(fan)
	for i, after := range r.AllParts() {
		before := base.PartAt(i)
		sameService := before.Service == after.Service && min(before.Bytes, after.Bytes) > 0
		if !sameService || !xdslist.Similar(len(fan.Services), r.PartCount()) {
			return nil
		}
		if more := after.Bytes - before.Bytes; more != 0 && after.Service != "" {
			b.run.Fans.Add(fan, b.run.ServiceID(s, after.Service), more)
			fan.Rest -= more
		}
	}
	return fan
}
