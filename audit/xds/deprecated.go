package xds

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/xds/listener"
	"github.com/mesh-audit/mesh-audit/audit/xds/run"
)

// Fan attributes configuration bytes to services.
//
// Deprecated: Use [run.Fan].
type Fan = run.Fan

// Listener is an outbound listener.
//
// Deprecated: Use [listener.Listener].
type Listener = listener.Listener

// ClusterParts summarizes a cluster.
//
// Deprecated: Use [envoy.ClusterParts].
func ClusterParts(m *clusterv3.Cluster) (parts []result.Part, eds string) {
	return envoy.ClusterParts(m)
}

// ListenerParts summarizes a listener's filter chains.
//
// Deprecated: Use [envoy.ListenerParts].
func ListenerParts(m *listenerv3.Listener) (parts []result.Part, routes, extensions []string) {
	return envoy.ListenerParts(m)
}

// RouteParts summarizes a route configuration's virtual hosts.
//
// Deprecated: Use [envoy.RouteParts].
func RouteParts(m *routev3.RouteConfiguration) []result.Part {
	return envoy.RouteParts(m)
}

// LoadAssignmentParts summarizes a load assignment.
//
// Deprecated: Use [envoy.LoadAssignmentParts].
func LoadAssignmentParts(m *endpointv3.ClusterLoadAssignment) []result.Part {
	return envoy.LoadAssignmentParts(m)
}

// NameTableParts summarizes a serialized name table.
//
// Deprecated: Use [envoy.NameTableParts].
func NameTableParts(m []byte) ([]result.Part, error) {
	return envoy.NameTableParts(m)
}

// OutboundClusters builds a proxy's outbound clusters.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) OutboundClusters(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	return b.clusters.Outbound(s, p)
}

// InboundClusters builds a sidecar's inbound clusters.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) InboundClusters(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	return b.clusters.Inbound(s, p)
}

// LoadAssignments builds the endpoints of EDS clusters.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) LoadAssignments(s *scope.Scope, p *mesh.Proxy, clusters []*result.Resource) []*result.Resource {
	return b.clusters.LoadAssignments(s, p, clusters)
}

// NameTable builds the DNS proxy's name table.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) NameTable(s *scope.Scope, p *mesh.Proxy) *result.Resource {
	return b.clusters.NameTable(s, p)
}

// OutboundListeners builds a sidecar's outbound listeners.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) OutboundListeners(s *scope.Scope, p *mesh.Proxy) []*Listener {
	return b.listeners.Outbound(s, p)
}

// InboundListeners builds a sidecar's inbound listeners.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) InboundListeners(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	return b.listeners.Inbound(s, p)
}

// GatewayListeners builds a gateway's listeners and returns the names of their route configurations.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) GatewayListeners(s *scope.Scope, p *mesh.Proxy) ([]*result.Resource, []string) {
	return b.listeners.Gateway(s, p)
}

// GatewayRoute builds one route configuration of a gateway.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) GatewayRoute(s *scope.Scope, p *mesh.Proxy, name string) *result.Resource {
	return b.routes.Gateway(s, p, name)
}

// SidecarRoute builds one route configuration of a sidecar.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) SidecarRoute(s *scope.Scope, p *mesh.Proxy, name string) *result.Resource {
	return b.routes.Sidecar(s, p, name, nil)
}

// ExtensionConfigs builds the extension configurations that listeners refer to.
//
// Deprecated: Use [Builder.Project].
func (b *Builder) ExtensionConfigs(p *mesh.Proxy, listeners []*result.Resource) []*result.Resource {
	return b.filters.ExtensionConfigs(p, listeners)
}

// ReuseClusters has no effect.
//
// Deprecated: Use [Builder.Reuse].
func (b *Builder) ReuseClusters([]*Builder) {}
