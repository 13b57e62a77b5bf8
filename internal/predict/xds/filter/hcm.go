package filter

import (
	"cmp"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/inference"
)

// Class is where a listener stands (Istio pilot/pkg/networking/networking.go).
type Class uint8

// The classes.
const (
	Outbound Class = iota
	Inbound
	Gateway
)

// ManagerOptions are what differs between the connection managers of a proxy.
type ManagerOptions struct {
	Class Class
	// base holds fields that the caller sets beforehand; nil: none. It is changed.
	Base *hcmv3.HttpConnectionManager
	// rds names the route configuration; empty: routes is inline.
	RDS    string
	Routes *routev3.RouteConfiguration
	// StatPrefix as istiod writes it, with its trailing ";" where it has one.
	StatPrefix       string
	Protocol         mesh.Protocol
	Port             int // what WasmPlugins' match.ports are taken against
	UseRemoteAddress bool
	HTTP3            bool
	// SuppressDebugHeaders and SkipMXHeaders come from ProxyConfig.proxyHeaders.
	SuppressDebugHeaders, SkipMXHeaders bool
	// service is the one that an outbound chain was first made for; it counts
	// only if it is a DYNAMIC_DNS wildcard.
	Service *mesh.Service
	// Lookups replace those of the class inside an HBONE tunnel.
	Lookups *Lookups
	// TunneledPort marks a sidecar's chain for a declared port inside a tunnel. It has no metadata exchange.
	TunneledPort bool
}

// ConnectionManager builds one connection manager (SIZE-15; Istio
// pilot/pkg/networking/core/listener_builder.go). The message is the caller's;
// its filters are shared.
func (b *Builder) ConnectionManager(s *scope.Scope, p *mesh.Proxy, o ManagerOptions) *hcmv3.HttpConnectionManager {
	m := o.Base
	if m == nil {
		m = &hcmv3.HttpConnectionManager{}
	}
	look := cmp.Or(o.Lookups, b.Lookups(p, o.Class))
	if o.HTTP3 {
		m.CodecType = hcmv3.HttpConnectionManager_HTTP3
		m.Http3ProtocolOptions = &corev3.Http3ProtocolOptions{}
	}
	headers := p.Config.GetProxyHeaders()
	if headers.GetPreserveHttp1HeaderCase().GetValue() {
		if m.HttpProtocolOptions == nil {
			m.HttpProtocolOptions = &corev3.Http1ProtocolOptions{}
		}
		m.HttpProtocolOptions.HeaderKeyFormat = envoy.PreserveCase().HeaderKeyFormat
	}
	m.StatPrefix = o.StatPrefix
	m.AppendXForwardedPort = headers.GetXForwardedPort().GetEnabled().GetValue()
	normalizePaths(m, b.View.Config.GetPathNormalization().GetNormalization())
	m.UseRemoteAddress = wrapperspb.Bool(o.UseRemoteAddress)
	m.UpgradeConfigs = []*hcmv3.HttpConnectionManager_UpgradeConfig{{UpgradeType: "websocket"}}
	if idle := envoy.ParseDuration(p.Metadata.IdleTimeout); idle != nil {
		m.CommonHttpProtocolOptions = &corev3.HttpProtocolOptions{IdleTimeout: idle}
	}
	m.StreamIdleTimeout = durationpb.New(0)
	applyConnectionSettings(m, p.ConnectionSettings())
	if o.RDS != "" {
		m.RouteSpecifier = &hcmv3.HttpConnectionManager_Rds{Rds: &hcmv3.Rds{
			ConfigSource:    adsSource(true),
			RouteConfigName: o.RDS,
		}}
	} else {
		m.RouteSpecifier = &hcmv3.HttpConnectionManager_RouteConfig{RouteConfig: o.Routes}
	}
	m.AccessLog = look.httpLog
	m.Tracing = look.tracing
	m.HttpFilters = b.httpFilters(s, p, look, o)
	m.RequestIdExtension = look.requestID
	if (b.View.Flags.HCMInternalNetworks || o.UseRemoteAddress) && b.View.Networks != nil {
		m.InternalAddressConfig = internalAddresses(b.View.Networks)
	}
	m.Proxy_100Continue = b.View.Flags.Continue100
	return m
}

// httpFilters are a connection manager's filters in istiod's order.
func (b *Builder) httpFilters(s *scope.Scope, p *mesh.Proxy, look *Lookups, o ManagerOptions) []*hcmv3.HttpFilter {
	if p.Kind == mesh.WaypointProxy {
		return b.waypointHTTPFilters(p, look, o)
	}
	flags := &b.View.Flags
	var out []*hcmv3.HttpFilter
	if flags.MetadataExchange && !o.TunneledPort {
		switch {
		case o.Class == Inbound:
			out = append(out, look.Exchange.Inbound)
		case o.SkipMXHeaders:
			out = append(out, look.Exchange.OutboundSkipHeaders)
		default:
			out = append(out, look.Exchange.Outbound)
		}
	}
	out = append(out, b.sidecarIdentityFilters(o)...)
	wasm := b.extensionsFor(p, o.Class, o.Port, false, nil)
	if o.Class != Outbound {
		out = append(out, look.customHTTP...)
	}
	out = append(out, wasm.http(phaseAuthn)...)
	if o.Class != Outbound {
		out = append(out, look.jwt...)
	}
	out = append(out, wasm.http(phaseAuthz)...)
	if o.Class != Outbound {
		out = append(out, look.rbacHTTP...)
	}
	out = append(out, wasm.http(phaseStats)...)
	out = append(out, wasm.http(phaseUnspecified)...)
	if p.RoutesToPool() {
		out = append(out, inference.Filter)
	}
	if o.Protocol == mesh.GRPCWeb {
		out = append(out, envoy.GRPCWebFilter)
	}
	out = append(out, envoy.GRPCStatsFilter)
	if flags.ALPNFilter && o.Class != Inbound {
		out = append(out, envoy.ALPNFilter)
	}
	out = append(out, envoy.FaultFilter, envoy.CORSFilter)
	out = append(out, look.httpStats...)
	if flags.PersistentSession && o.Class != Inbound {
		out = append(out, envoy.StatefulSessionFilter)
	}
	if o.Class == Outbound {
		if b.View.DynamicWildcard(o.Service) {
			out = append(out, envoy.ForwardProxyFilter(envoy.DNSCache(o.Service.Host, cluster.ForwardProxyFamily(b.View, p))))
		}
		if cluster.AllowAnyDynamicDNS(s) {
			out = append(out, envoy.ForwardProxyFilter(cluster.AllowAnyDNSCache(b.View, p)))
		}
	}
	return append(out, envoy.RouterFilters[o.SuppressDebugHeaders])
}

// adsSource is a config source over ADS; unbounded: the proxy waits for it.
func adsSource(unbounded bool) *corev3.ConfigSource {
	source := &corev3.ConfigSource{
		ConfigSourceSpecifier: &corev3.ConfigSource_Ads{Ads: &corev3.AggregatedConfigSource{}},
		ResourceApiVersion:    corev3.ApiVersion_V3,
	}
	if unbounded {
		source.InitialFetchTimeout = durationpb.New(0)
	}
	return source
}

func normalizePaths(m *hcmv3.HttpConnectionManager, mode meshconfig.MeshConfig_ProxyPathNormalization_NormalizationType) {
	switch mode {
	case meshconfig.MeshConfig_ProxyPathNormalization_NONE:
		m.NormalizePath = wrapperspb.Bool(false)
	case meshconfig.MeshConfig_ProxyPathNormalization_BASE, meshconfig.MeshConfig_ProxyPathNormalization_DEFAULT:
		m.NormalizePath = wrapperspb.Bool(true)
	case meshconfig.MeshConfig_ProxyPathNormalization_MERGE_SLASHES:
		m.NormalizePath, m.MergeSlashes = wrapperspb.Bool(true), true
	case meshconfig.MeshConfig_ProxyPathNormalization_DECODE_AND_MERGE_SLASHES:
		m.NormalizePath, m.MergeSlashes = wrapperspb.Bool(true), true
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_UNESCAPE_AND_FORWARD
	}
	if m.PathWithEscapedSlashesAction == hcmv3.HttpConnectionManager_IMPLEMENTATION_SPECIFIC_DEFAULT {
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_KEEP_UNCHANGED
	}
}
