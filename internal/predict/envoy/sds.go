package envoy

import (
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/durationpb"
)

// ExactMatchers matches each of the strings.
func ExactMatchers(in []string) []*matcherv3.StringMatcher {
	var out []*matcherv3.StringMatcher
	for _, s := range in {
		out = append(out, &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: s}})
	}
	return out
}

// Clusters by which a proxy asks its agent for secrets: its own certificates, and files.
const (
	SDSAgent = "sds-grpc"
	SDSFiles = "sds-files-grpc"
)

// SDSSecret refers to a secret that a cluster's SDS server holds (Istio
// pkg/model/authentication.go).
func SDSSecret(name, cluster string) *tlsv3.SdsSecretConfig {
	config := SDSFrom(cluster)
	if name == "default" || name == "ROOTCA" {
		config.InitialFetchTimeout = durationpb.New(0)
	}
	return &tlsv3.SdsSecretConfig{Name: name, SdsConfig: config}
}

// SDSFrom asks for secrets over a cluster.
func SDSFrom(cluster string) *corev3.ConfigSource {
	return &corev3.ConfigSource{
		ConfigSourceSpecifier: &corev3.ConfigSource_ApiConfigSource{ApiConfigSource: &corev3.ApiConfigSource{
			SetNodeOnFirstMessageOnly: true,
			ApiType:                   corev3.ApiConfigSource_GRPC,
			TransportApiVersion:       corev3.ApiVersion_V3,
			GrpcServices: []*corev3.GrpcService{{TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{
				EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{ClusterName: cluster},
			}}},
		}},
		ResourceApiVersion: corev3.ApiVersion_V3,
	}
}

// CredentialSecret refers to a credentialName's secret (SIZE-25; Istio
// pilot/pkg/security/model/authentication.go, credentials/resource.go).
func CredentialSecret(name string, socket bool) *tlsv3.SdsSecretConfig {
	switch {
	case name == builtinURI:
		return SDSSecret("default", SDSAgent)
	case name == builtinURI+"-cacert":
		return SDSSecret("ROOTCA", SDSAgent)
	case strings.HasPrefix(name, ExternalSDSURI) && socket:
		return &tlsv3.SdsSecretConfig{Name: name, SdsConfig: SDSFrom(ExternalSDSCluster)}
	}
	name = strings.TrimPrefix(name, ExternalSDSURI)
	switch {
	case strings.HasPrefix(name, builtinURI):
		name = "default"
	case strings.HasPrefix(name, invalidURI):
		name = invalidURI
	case !slices.ContainsFunc([]string{ConfigMapURI, secretURI, gatewaySecretURI}, func(p string) bool { return strings.HasPrefix(name, p) }):
		name = secretURI + name
	}
	return &tlsv3.SdsSecretConfig{Name: name, SdsConfig: &corev3.ConfigSource{
		ConfigSourceSpecifier: &corev3.ConfigSource_Ads{Ads: &corev3.AggregatedConfigSource{}},
		ResourceApiVersion:    corev3.ApiVersion_V3,
	}}
}

// What a credentialName begins with, by where the secret is (Istio
// pilot/pkg/model/credentials/resource.go).
const (
	secretURI        = "kubernetes://"
	gatewaySecretURI = "kubernetes-gateway://"
	ConfigMapURI     = "configmap://"
	builtinURI       = "builtin://"
	invalidURI       = "invalid://"
	ExternalSDSURI   = "sds://"
)
