package explain

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Values of groupKey.gate for ambient mode.
const (
	gateWaypoint = "waypoint"
	gateZtunnel  = "ztunnel"
)

// ambientKey returns the key of a ztunnel, or of the waypoint of the host. ok is false for all other proxies.
func (a *audience) ambientKey(p *mesh.Proxy) (key groupKey, ok bool) {
	key = groupKey{revision: a.view.Revision, kind: p.Kind}
	switch {
	case p.Kind == mesh.ZtunnelProxy:
		key.gate = gateZtunnel
		key.knows = a.view.Ambient != nil && slices.ContainsFunc(a.view.Ambient.Services, func(s *mesh.Service) bool { return s.Host == a.host })
	case p.Kind == mesh.WaypointProxy && a.scoper.For(p).IsWaypointFor(a.host):
		key.gate, key.knows = gateWaypoint, true
		if svc := a.scoper.For(p).Service(a.host); svc != nil {
			if rule := a.scoper.For(p).InboundDestinationRule(svc.Service, p); rule != nil && len(rule.From) > 0 {
				key.rule = rule.From[0].Ref()
			}
		}
	}
	return key, key.gate != ""
}

// ambientReason returns the reason for a group of ztunnels or waypoints. Its text is empty if the usual reasons apply.
func ambientReason(key groupKey) result.Cause {
	switch {
	case key.gate == gateZtunnel && key.knows:
		return result.Cause{Text: "ztunnel receives every service, regardless of exportTo"}
	case key.gate == gateZtunnel:
		return result.Cause{Text: "ztunnel receives a host only if a ServiceEntry or a non-ExternalName Service defines it"}
	case key.gate == gateWaypoint:
		return result.Cause{Text: "the label istio.io/use-waypoint sends the service's traffic through this waypoint"}
	case key.kind == mesh.WaypointProxy && !key.knows:
		return result.Cause{Text: "a waypoint receives configuration only for the services that use it and for the destinations of those " +
			"services' routes"}
	}
	return result.Cause{}
}
