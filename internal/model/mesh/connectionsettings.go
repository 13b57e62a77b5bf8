package mesh

import (
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	meshconfig "istio.io/api/mesh/v1alpha1"
)

// ConnectionSettings are ProxyConfig.connectionSettings; a router with the EDGE
// profile gets its defaults (1.31; Istio
// pilot/pkg/networking/core/connection_settings.go). Nil if none.
func (p *Proxy) ConnectionSettings() *meshconfig.ProxyConfig_ConnectionSettings {
	if !p.View.Behaviours.ConnectionSettings {
		return nil
	}
	set := p.Config.GetConnectionSettings()
	if set == nil {
		set = p.View.Config.GetDefaultConfig().GetConnectionSettings()
	}
	if set.GetProfile() != meshconfig.ProxyConfig_ConnectionSettings_EDGE || p.Kind != RouterProxy {
		return set
	}
	set = proto.CloneOf(set)
	number := func(field **wrapperspb.Int32Value, value int32) {
		if *field == nil {
			*field = wrapperspb.Int32(value)
		}
	}
	duration := func(field **durationpb.Duration, value time.Duration) {
		if *field == nil {
			*field = durationpb.New(value)
		}
	}
	number(&set.ListenerPerConnectionBufferLimitBytes, 32<<10)
	number(&set.ClusterPerConnectionBufferLimitBytes, 32<<10)
	duration(&set.HttpIdleTimeout, time.Hour)
	duration(&set.HttpStreamIdleTimeout, 5*time.Minute)
	duration(&set.HttpRequestTimeout, 5*time.Minute)
	duration(&set.HttpRequestHeadersTimeout, time.Minute)
	number(&set.HttpMaxConcurrentStreams, 100)
	number(&set.Http2InitialStreamWindowSize, 64<<10)
	number(&set.Http2InitialConnectionWindowSize, 1<<20)
	if set.HttpHeadersWithUnderscoresAction == meshconfig.ProxyConfig_ConnectionSettings_HEADERS_WITH_UNDERSCORES_UNSPECIFIED {
		set.HttpHeadersWithUnderscoresAction = meshconfig.ProxyConfig_ConnectionSettings_HEADERS_WITH_UNDERSCORES_REJECT_REQUEST
	}
	if set.HttpMergeSlashes == nil {
		set.HttpMergeSlashes = wrapperspb.Bool(true)
	}
	if set.HttpPathWithEscapedSlashesAction == meshconfig.ProxyConfig_ConnectionSettings_PATH_WITH_ESCAPED_SLASHES_UNSPECIFIED {
		set.HttpPathWithEscapedSlashesAction = meshconfig.ProxyConfig_ConnectionSettings_UNESCAPE_AND_REDIRECT
	}
	return set
}
