// Package proxyconfig merges a proxy's settings from defaultConfig, ProxyConfig resources and the pod's annotation.
package proxyconfig

import (
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	meshconfig "istio.io/api/mesh/v1alpha1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/model/yamlproto"
	"github.com/mesh-audit/mesh-audit/internal/resource/validation"
)

// Default returns the settings that every proxy starts from (Istio pkg/config/mesh/mesh.go).
func Default() *meshconfig.ProxyConfig {
	return &meshconfig.ProxyConfig{
		ConfigPath:               "./etc/istio/proxy",
		ClusterName:              &meshconfig.ProxyConfig_ServiceCluster{ServiceCluster: "istio-proxy"},
		DrainDuration:            durationpb.New(45 * time.Second),
		TerminationDrainDuration: durationpb.New(5 * time.Second),
		ProxyAdminPort:           15000,
		ControlPlaneAuthPolicy:   meshconfig.AuthenticationPolicy_MUTUAL_TLS,
		DiscoveryAddress:         "istiod.istio-system.svc:15012",
		BinaryPath:               "/usr/local/bin/envoy",
		StatNameLength:           189,
		StatusPort:               15020,
	}
}

// Merge applies the fields of a YAML object to config, as Istio's MergeProxyConfig does. The returned paths start with prefix.
// If a value is rejected, config does not change.
func Merge(fields map[string]any, config *meshconfig.ProxyConfig, prefix string) (unknown []string, rejected []validation.Problem) {
	metadata, headers := config.GetProxyMetadata(), config.GetProxyHeaders()
	unknown, rejected = yamlproto.Apply(fields, config, prefix)
	inherit(config, metadata, headers)
	return unknown, rejected
}

// Parse returns only the settings that a text specifies, without unknown fields. It returns nil if Istio cannot read the text.
func Parse(text string) *meshconfig.ProxyConfig {
	fields, invalid := yamlproto.Object(text)
	config := &meshconfig.ProxyConfig{}
	_, rejected := Merge(fields, config, "")
	if len(invalid)+len(rejected) > 0 {
		return nil
	}
	return config
}

// override is Merge for parsed settings, which can be nil. A zero value, such as an empty list, overrides nothing.
func override(config, top *meshconfig.ProxyConfig) {
	metadata, headers := config.GetProxyMetadata(), config.GetProxyHeaders()
	for field, value := range proto.CloneOf(top).ProtoReflect().Range {
		config.ProtoReflect().Set(field, value)
	}
	inherit(config, metadata, headers)
}

// inherit restores the earlier entries of the two fields that Istio merges instead of replacing them.
func inherit(config *meshconfig.ProxyConfig, metadata map[string]string, headers *meshconfig.ProxyConfig_ProxyHeaders) {
	if len(metadata) > 0 {
		config.ProxyMetadata = labels.Merge(metadata, config.GetProxyMetadata())
	}
	inheritHeaders(config.GetProxyHeaders(), headers)
}

// inheritHeaders fills the fields of headers that are unset from base.
func inheritHeaders(headers, base *meshconfig.ProxyConfig_ProxyHeaders) {
	if headers == nil || base == nil {
		return
	}
	if headers.ForwardedClientCert == 0 {
		headers.ForwardedClientCert = base.ForwardedClientCert
	}
	if headers.RequestId == nil {
		headers.RequestId = base.RequestId
	}
	if headers.AttemptCount == nil {
		headers.AttemptCount = base.AttemptCount
	}
	if headers.Server == nil {
		headers.Server = base.Server
	}
	if headers.EnvoyDebugHeaders == nil {
		headers.EnvoyDebugHeaders = base.EnvoyDebugHeaders
	}
}
