package dataplane

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
)

var providerKinds = map[protoreflect.Name]struct {
	role   string
	scheme Scheme
}{
	"zipkin": {tracing, HTTP}, "datadog": {tracing, HTTP}, "lightstep": {tracing, GRPC},
	"opencensus": {tracing, GRPC}, "skywalking": {tracing, GRPC}, "opentelemetry": {tracing, GRPC},
	"envoy_ext_authz_http": {"authorization", HTTP}, "envoy_ext_authz_grpc": {"authorization", GRPC},
	"envoy_http_als": {accessLog, GRPC}, "envoy_tcp_als": {accessLog, GRPC}, "envoy_otel_als": {accessLog, GRPC},
}

const (
	tracing   = "tracing"
	accessLog = "access log"
)

// ProviderOf describes the calls to an extension provider of the mesh configuration. Host is empty if the provider has no service.
func ProviderOf(config *meshconfig.MeshConfig_ExtensionProvider) Callout {
	type withService interface {
		GetService() string // [namespace/]host
		GetPort() uint32
	}
	c := Callout{Provider: config.GetName(), Effect: providerEffect(config)}
	for field, value := range config.ProtoReflect().Range {
		if field.Message() == nil {
			continue
		}
		if settings, ok := value.Message().Interface().(withService); ok {
			kind, service := providerKinds[field.Name()], settings.GetService()
			c.Role = cmp.Or(kind.role, "extension") + " provider " + c.Provider
			c.Host = service[strings.IndexByte(service, '/')+1:]
			c.Port = int(settings.GetPort())
			c.Cluster = envoy.OutboundCluster(c.Port, "", c.Host)
			c.scheme = kind.scheme
		}
	}
	if config.GetOpentelemetry().GetHttp() != nil {
		c.scheme = HTTP
	}
	return c
}

func providerEffect(config *meshconfig.MeshConfig_ExtensionProvider) CalloutEffect {
	collector, _ := RequiredCollector(config)
	switch {
	case collector != "":
		return ListenersRejected
	case config.GetEnvoyExtAuthzHttp().GetFailOpen(), config.GetEnvoyExtAuthzGrpc().GetFailOpen():
		return CheckSkipped
	case config.GetEnvoyExtAuthzHttp() != nil, config.GetEnvoyExtAuthzGrpc() != nil:
		return RequestsFail
	}
	return TelemetryLost
}

// providerCallouts returns the providers to whose services a proxy sends spans, access logs or authorization checks.
func (v *viewCallouts) providerCallouts(proxy *mesh.Proxy) (list []*Callout) {
	if len(v.providers) == 0 {
		return nil
	}
	for _, config := range filter.ProvidersInUse(proxy) {
		if c := v.providers[config]; c != nil {
			list = append(list, c)
		}
	}
	return list
}

func indexProviders(view *mesh.View) map[*meshconfig.MeshConfig_ExtensionProvider]*Callout {
	providers := map[*meshconfig.MeshConfig_ExtensionProvider]*Callout{}
	for _, config := range view.Config.GetExtensionProviders() {
		c := ProviderOf(config)
		switch {
		case len(view.ServicesByHost(c.Host)) > 0:
		case c.Effect == ListenersRejected: // istiod omits a tracer whose service it does not know
			c.Effect = TelemetryLost
		case c.Effect == CheckSkipped: // it replaces such an authorizer with a denial, whatever failOpen says
			c.Effect = RequestsFail
		}
		if c.IsKnown(view) {
			providers[config] = &c
		}
	}
	return providers
}
