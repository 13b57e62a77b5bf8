package route

import (
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
)

// lastResort is the virtual host for every other domain.
func (b *Builder) lastResort(s *scope.Scope, p *mesh.Proxy) virtualHost {
	message := b.LastResort(s, p)
	vh := virtualHost{name: message.Name, domains: message.Domains, sorted: message.Domains, message: message}
	if s.Sidecar != nil && s.Sidecar.Spec.GetOutboundTrafficPolicy() != nil {
		vh.by = s.Sidecar.Ref()
	}
	return vh
}

// LastResort is the virtual host that takes what no other does (RDS-8).
func (b *Builder) LastResort(s *scope.Scope, p *mesh.Proxy) *routev3.VirtualHost {
	headers := filter.HeadersOf(p, filter.Outbound)
	route := &routev3.Route{Match: routeMatch(nil, "")}
	mode := s.OutboundPolicy.GetMode()
	action := &routev3.RouteAction{AppendXForwardedHost: headers.XForwardedHost}
	setTimeout(action, nil)
	switch {
	case s.OutboundPolicy == nil || mode == networking.OutboundTrafficPolicy_REGISTRY_ONLY:
		route.Name = "block_all"
		route.Action = &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{Status: 502}}
	case meshconfig.MeshConfig_OutboundTrafficPolicy_Mode(mode) == meshconfig.MeshConfig_OutboundTrafficPolicy_ALLOW_ANY_DYNAMIC_DNS:
		route.Name = "allow_any_dynamic_dns"
		action.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: envoy.AllowAnyDynamicDNSCluster}
		route.Action = &routev3.Route_Route{Route: action}
	default:
		route.Name = "allow_any"
		name := envoy.PassthroughCluster
		if proxy := s.OutboundPolicy.GetEgressProxy(); proxy != nil {
			name = cluster.ForDestination(proxy, nil, 0, false)
		}
		action.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: name}
		route.Action = &routev3.Route_Route{Route: action}
	}
	return &routev3.VirtualHost{
		Name: route.Name, Domains: []string{"*"}, Routes: []*routev3.Route{route},
		IncludeRequestAttemptCount: headers.AttemptCount,
	}
}
