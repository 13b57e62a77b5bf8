package dataplane

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/xds/filter"
)

// Provider is an extension provider of the mesh configuration. Envoy connects to its service through a cluster that it finds by name.
type Provider struct {
	Name string
	Role ProviderRole
	Host string // empty if the provider has no service
	Port int

	scheme Scheme
}

// ProviderRole is what proxies use a provider for.
type ProviderRole string

// The roles of providers that have a service.
const (
	TracingProvider       ProviderRole = "tracing"
	AccessLogProvider     ProviderRole = "access log"
	AuthorizationProvider ProviderRole = "authorization"
	otherProvider         ProviderRole = "extension"
)

var providerKinds = map[protoreflect.Name]struct {
	role   ProviderRole
	scheme Scheme
}{
	"zipkin": {TracingProvider, HTTP}, "datadog": {TracingProvider, HTTP}, "lightstep": {TracingProvider, GRPC},
	"opencensus": {TracingProvider, GRPC}, "skywalking": {TracingProvider, GRPC}, "opentelemetry": {TracingProvider, GRPC},
	"envoy_ext_authz_http": {AuthorizationProvider, HTTP}, "envoy_ext_authz_grpc": {AuthorizationProvider, GRPC},
	"envoy_http_als": {AccessLogProvider, GRPC}, "envoy_tcp_als": {AccessLogProvider, GRPC}, "envoy_otel_als": {AccessLogProvider, GRPC},
}

// ProviderOf describes any kind of provider.
func ProviderOf(config *meshconfig.MeshConfig_ExtensionProvider) Provider {
	type withService interface {
		GetService() string // [namespace/]host
		GetPort() uint32
	}
	p := Provider{Name: config.GetName()}
	for field, value := range config.ProtoReflect().Range {
		if field.Message() == nil {
			continue
		}
		if settings, ok := value.Message().Interface().(withService); ok {
			kind, service := providerKinds[field.Name()], settings.GetService()
			p.Role = cmp.Or(kind.role, otherProvider)
			p.Host = service[strings.IndexByte(service, '/')+1:]
			p.Port = int(settings.GetPort())
			p.scheme = cmp.Or(kind.scheme, HTTP)
		}
	}
	if config.GetOpentelemetry().GetHttp() != nil {
		p.scheme = HTTP
	}
	return p
}

func (p Provider) String() string { return string(p.Role) + " provider " + p.Name }

// IsKnown reports whether the provider has a service, and that service is not a placeholder for an unknown host.
func (p Provider) IsKnown(view *mesh.View) bool {
	isPlaceholder := func(svc *mesh.Service) bool { return svc.Entry != nil && svc.Entry.Placeholder() }
	return p.Host != "" && !slices.ContainsFunc(view.ServicesByHost(p.Host), isPlaceholder)
}

// Cluster returns the name of the provider's cluster.
func (p Provider) Cluster() string { return envoy.OutboundCluster(p.Port, "", p.Host) }

// Request returns a request from a proxy to the provider, without a source.
func (p Provider) Request() Request {
	return Request{Scheme: p.scheme, Host: p.Host, Port: p.Port, Path: "/", ByProxy: true}
}

// HasProviderServices reports whether any control plane has a provider that proxies connect to.
func HasProviderServices(m *mesh.Mesh) bool {
	hasService := func(config *meshconfig.MeshConfig_ExtensionProvider) bool { return ProviderOf(config).Host != "" }
	return slices.ContainsFunc(m.Views, func(v *mesh.View) bool { return slices.ContainsFunc(v.Config.GetExtensionProviders(), hasService) })
}

// ProvidersInUse returns the providers to whose services a proxy sends spans, access logs or authorization checks.
func ProvidersInUse(proxy *mesh.Proxy) (list []Provider) {
	for _, config := range filter.ProvidersInUse(proxy) {
		if p := ProviderOf(config); p.IsKnown(proxy.View) {
			list = append(list, p)
		}
	}
	return list
}

// UnreachableProviders returns the providers in use for which a pod's proxy has no cluster.
func (n *Network) UnreachableProviders(pod *Pod) []Provider {
	return slices.DeleteFunc(ProvidersInUse(pod.proxy), func(p Provider) bool { return n.HasClusterFor(pod, p) })
}

// HasClusterFor reports whether a pod's proxy has the cluster of a provider.
func (n *Network) HasClusterFor(pod *Pod, p Provider) bool {
	return n.Analyzer.Cluster(n.Envoy(pod, calls.Outbound), p.Cluster()).Digest != 0
}
