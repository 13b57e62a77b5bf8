package filter

import (
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Headers is ProxyConfig.proxyHeaders resolved for a class of listeners
// (Istio pilot/pkg/networking/util/proxy_headers.go).
type Headers struct {
	serverName           string // "": Envoy's own default
	transformation       hcmv3.HttpConnectionManager_ServerHeaderTransformation
	ForwardedClientCert  hcmv3.HttpConnectionManager_ForwardClientCertDetails
	CertDetails          *meshconfig.ProxyConfig_ProxyHeaders_SetCurrentClientCertDetails // nil: unset
	requestID            *wrapperspb.BoolValue                                            // nil: Envoy's default, on
	AttemptCount         bool                                                             // include_request_attempt_count of virtual hosts
	SuppressDebugHeaders bool
	SkipMXHeaders        bool
	XForwardedHost       bool
}

// HeadersOf is what a class of a proxy's listeners does with headers.
func HeadersOf(p *mesh.Proxy, class Class) Headers {
	h := Headers{
		serverName:          "istio-envoy",
		ForwardedClientCert: hcmv3.HttpConnectionManager_APPEND_FORWARD,
		AttemptCount:        true,
	}
	if class == Outbound {
		h.serverName = ""
	}
	set := p.Config.GetProxyHeaders()
	if set == nil {
		return h
	}
	h.AttemptCount = !set.GetAttemptCount().GetDisabled().GetValue()
	if c := set.GetForwardedClientCert(); c != meshconfig.ForwardClientCertDetails_UNDEFINED {
		h.ForwardedClientCert = hcmv3.HttpConnectionManager_ForwardClientCertDetails(c - 1)
	}
	if server := set.GetServer(); server.GetDisabled().GetValue() {
		h.serverName, h.transformation = "", hcmv3.HttpConnectionManager_PASS_THROUGH
	} else if server.GetValue() != "" {
		h.serverName = server.GetValue()
	}
	if set.GetRequestId().GetDisabled().GetValue() {
		h.requestID = wrapperspb.Bool(false)
	}
	h.SuppressDebugHeaders = set.GetEnvoyDebugHeaders().GetDisabled().GetValue()
	h.SkipMXHeaders = set.GetMetadataExchangeHeaders().GetMode() == meshconfig.ProxyConfig_ProxyHeaders_IN_MESH
	h.XForwardedHost = set.GetXForwardedHost().GetEnabled().GetValue()
	h.CertDetails = set.GetSetCurrentClientCertDetails()
	return h
}

// Base is a connection manager with what proxyHeaders sets of it.
func (h Headers) Base() *hcmv3.HttpConnectionManager {
	return &hcmv3.HttpConnectionManager{
		ServerName:                 h.serverName,
		ServerHeaderTransformation: h.transformation,
		GenerateRequestId:          h.requestID,
	}
}

// applyConnectionSettings sets what ConnectionSettings says of a connection manager.
func applyConnectionSettings(m *hcmv3.HttpConnectionManager, set *meshconfig.ProxyConfig_ConnectionSettings) {
	if set == nil {
		return
	}
	common := func() *corev3.HttpProtocolOptions {
		if m.CommonHttpProtocolOptions == nil {
			m.CommonHttpProtocolOptions = &corev3.HttpProtocolOptions{}
		}
		return m.CommonHttpProtocolOptions
	}
	duration := func(value *durationpb.Duration, assign func(*durationpb.Duration)) {
		if value != nil {
			assign(value)
		}
	}
	duration(set.GetHttpIdleTimeout(), func(d *durationpb.Duration) { common().IdleTimeout = d })
	duration(set.GetHttpMaxConnectionDuration(), func(d *durationpb.Duration) { common().MaxConnectionDuration = d })
	duration(set.GetHttpMaxStreamDuration(), func(d *durationpb.Duration) { common().MaxStreamDuration = d })
	duration(set.GetHttpStreamIdleTimeout(), func(d *durationpb.Duration) { m.StreamIdleTimeout = d })
	duration(set.GetHttpRequestTimeout(), func(d *durationpb.Duration) { m.RequestTimeout = d })
	duration(set.GetHttpRequestHeadersTimeout(), func(d *durationpb.Duration) { m.RequestHeadersTimeout = d })
	duration(set.GetHttpDrainTimeout(), func(d *durationpb.Duration) { m.DrainTimeout = d })
	applyHTTP2Settings(m, set)
	switch set.GetHttpHeadersWithUnderscoresAction() {
	case meshconfig.ProxyConfig_ConnectionSettings_HEADERS_WITH_UNDERSCORES_UNSPECIFIED:
	case meshconfig.ProxyConfig_ConnectionSettings_HEADERS_WITH_UNDERSCORES_REJECT_REQUEST:
		common().HeadersWithUnderscoresAction = corev3.HttpProtocolOptions_REJECT_REQUEST
	case meshconfig.ProxyConfig_ConnectionSettings_HEADERS_WITH_UNDERSCORES_DROP_HEADER:
		common().HeadersWithUnderscoresAction = corev3.HttpProtocolOptions_DROP_HEADER
	default:
		common().HeadersWithUnderscoresAction = corev3.HttpProtocolOptions_ALLOW
	}
	if set.GetHttpMergeSlashes() != nil {
		m.MergeSlashes = set.GetHttpMergeSlashes().GetValue()
	}
	switch set.GetHttpPathWithEscapedSlashesAction() {
	case meshconfig.ProxyConfig_ConnectionSettings_PATH_WITH_ESCAPED_SLASHES_UNSPECIFIED:
	case meshconfig.ProxyConfig_ConnectionSettings_REJECT_REQUEST:
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_REJECT_REQUEST
	case meshconfig.ProxyConfig_ConnectionSettings_UNESCAPE_AND_REDIRECT:
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_UNESCAPE_AND_REDIRECT
	case meshconfig.ProxyConfig_ConnectionSettings_UNESCAPE_AND_FORWARD:
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_UNESCAPE_AND_FORWARD
	default:
		m.PathWithEscapedSlashesAction = hcmv3.HttpConnectionManager_KEEP_UNCHANGED
	}
}

func applyHTTP2Settings(m *hcmv3.HttpConnectionManager, set *meshconfig.ProxyConfig_ConnectionSettings) {
	if set.GetHttpMaxConcurrentStreams() == nil && set.GetHttp2InitialStreamWindowSize() == nil && set.GetHttp2InitialConnectionWindowSize() == nil {
		return
	}
	if m.Http2ProtocolOptions == nil {
		m.Http2ProtocolOptions = &corev3.Http2ProtocolOptions{}
	}
	if v := envoy.Unsigned(set.GetHttpMaxConcurrentStreams()); v != nil {
		m.Http2ProtocolOptions.MaxConcurrentStreams = v
	}
	if v := envoy.Unsigned(set.GetHttp2InitialStreamWindowSize()); v != nil {
		m.Http2ProtocolOptions.InitialStreamWindowSize = v
	}
	if v := envoy.Unsigned(set.GetHttp2InitialConnectionWindowSize()); v != nil {
		m.Http2ProtocolOptions.InitialConnectionWindowSize = v
	}
}

// internalAddresses are the CIDRs of meshNetworks, sorted; nil if there are none.
func internalAddresses(networks *meshconfig.MeshNetworks) *hcmv3.HttpConnectionManager_InternalAddressConfig {
	var prefixes []netip.Prefix
	for _, n := range networks.GetNetworks() {
		for _, e := range n.GetEndpoints() {
			if prefix, ok := envoy.ParsePrefix(e.GetFromCidr()); ok {
				prefixes = append(prefixes, prefix)
			}
		}
	}
	if len(prefixes) == 0 {
		return nil
	}
	slices.SortFunc(prefixes, func(x, y netip.Prefix) int {
		if c := x.Addr().Compare(y.Addr()); c != 0 {
			return c
		}
		return x.Bits() - y.Bits()
	})
	config := &hcmv3.HttpConnectionManager_InternalAddressConfig{}
	for _, prefix := range prefixes {
		config.CidrRanges = append(config.CidrRanges, envoy.CidrRange(prefix))
	}
	return config
}
