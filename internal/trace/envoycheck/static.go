package envoycheck

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	filelogv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/bootstrap/internal_listener/v3" // named in baseBootstrap
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// baseBootstrap has what istiod's resources expect of a proxy's bootstrap configuration. Validation opens no connections.
const baseBootstrap = `{
  "node": {"id": "validation", "cluster": "validation"},
  "layered_runtime": {"layers": [{"name": "istio", "static_layer": {"re2.max_program_size.error_level": 32768}}]},
  "bootstrap_extensions": [{"name": "envoy.bootstrap.internal_listener",
    "typed_config": {"@type": "type.googleapis.com/envoy.extensions.bootstrap.internal_listener.v3.InternalListener"}}],
  "dynamic_resources": {"ads_config": {"api_type": "GRPC", "grpc_services": [{"envoy_grpc": {"cluster_name": "xds-grpc"}}]}},
  "static_resources": {
    "clusters": [{"name": "xds-grpc"}, {"name": "sds-grpc"}],
    "secrets": [
      {"name": "certificate", "tls_certificate": {"certificate_chain": {"inline_string": %[1]q}, "private_key": {"inline_string": %[2]q}}},
      {"name": "roots", "validation_context": {"trusted_ca": {"inline_string": %[1]q}}},
      {"name": "generic", "generic_secret": {"secret": {"inline_string": "0123456789abcdef0123456789abcdef"}}}
    ]
  }
}`

// clusterPrefix renames the validated clusters, so that an extension never finds its cluster by chance.
const clusterPrefix = "validated|"

// newBootstrap returns baseBootstrap with a throwaway certificate.
func newBootstrap() (*bootstrapv3.Bootstrap, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	// Envoy rejects a server certificate that has no name.
	template := &x509.Certificate{DNSNames: []string{"validation.invalid"}, NotBefore: time.Now(), NotAfter: time.Now().Add(24 * time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	bootstrap := &bootstrapv3.Bootstrap{}
	text := fmt.Appendf(nil, baseBootstrap, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	return bootstrap, protojson.Unmarshal(text, bootstrap)
}

// omission selects extensions that the binary cannot load for a reason that does not apply to the proxy.
type omission struct {
	extensionType protoreflect.FullName
	podInput      string // a path in the pod, or a Lua function that reads from the pod
}

func (o omission) selects(config *anypb.Any) bool {
	if o.podInput != "" {
		return bytes.Contains(config.GetValue(), []byte(o.podInput))
	}
	return extensionType(config) == o.extensionType
}

// staticCopy converts xDS resources to a bootstrap configuration that Envoy can validate without istiod or a pod.
type staticCopy struct {
	base    *bootstrapv3.Bootstrap
	omitted []omission
	stubs   []string // clusters that extensions look up while they load
}

func (s *staticCopy) bootstrap(resources []proto.Message) *bootstrapv3.Bootstrap {
	out := proto.CloneOf(s.base)
	static := out.GetStaticResources()
	for _, name := range s.stubs {
		static.Clusters = append(static.Clusters, &clusterv3.Cluster{Name: name})
	}
	for i, resource := range resources {
		resource = proto.Clone(loadable(resource, fmt.Sprint("resource-", i)))
		s.adapt(resource.ProtoReflect())
		switch m := resource.(type) {
		case *listenerv3.Listener:
			static.Listeners = append(static.Listeners, m)
		case *clusterv3.Cluster:
			m.Name = clusterPrefix + m.GetName()
			static.Clusters = append(static.Clusters, m)
		}
	}
	return out
}

// loadable returns a listener or a cluster. It wraps other resources in an internal listener, which needs no address.
func loadable(resource proto.Message, name string) proto.Message {
	packed := func(m proto.Message) *anypb.Any {
		config, _ := anypb.New(m) // the resource was encoded before, for its digest
		return config
	}
	routes, router := &routev3.RouteConfiguration{}, &hcmv3.HttpFilter_TypedConfig{TypedConfig: packed(&routerv3.Router{})}
	var httpFilters []*hcmv3.HttpFilter
	var filters []*listenerv3.Filter
	switch m := resource.(type) {
	case *routev3.RouteConfiguration:
		routes = m
	case *hcmv3.HttpFilter:
		httpFilters = append(httpFilters, m)
	case *listenerv3.Filter:
		filters = append(filters, m)
	default:
		return resource
	}
	if f, isFilter := resource.(filter); !isFilter || !isTerminal(f) {
		httpFilters = append(httpFilters, &hcmv3.HttpFilter{Name: "router", ConfigType: router})
	}
	if len(filters) == 0 || !isTerminal(filters[0]) {
		manager := &hcmv3.HttpConnectionManager{
			StatPrefix: name, RouteSpecifier: &hcmv3.HttpConnectionManager_RouteConfig{RouteConfig: routes}, HttpFilters: httpFilters,
		}
		filters = append(filters, &listenerv3.Filter{Name: "http", ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: packed(manager)}})
	}
	return &listenerv3.Listener{
		Name: name, ListenerSpecifier: &listenerv3.Listener_InternalListener{InternalListener: &listenerv3.Listener_InternalListenerConfig{}},
		FilterChains: []*listenerv3.FilterChain{{Filters: filters}},
	}
}

// adapt replaces what only exists in a pod, and removes the omitted extensions. It returns false if the message itself is omitted.
func (s *staticCopy) adapt(m protoreflect.Message) (keep bool) {
	if config, ok := m.Interface().(*anypb.Any); ok {
		if inner, err := config.UnmarshalNew(); err == nil && s.adapt(inner.ProtoReflect()) {
			config.Value, _ = proto.Marshal(inner) // it was just decoded
		}
		return !slices.ContainsFunc(s.omitted, func(o omission) bool { return o.selects(config) })
	}
	if m.Descriptor().FullName().Parent() == "google.protobuf" {
		return true
	}
	useLocalValues(m.Interface())
	keep = true
	for field, value := range m.Range {
		switch {
		case field.Message() == nil, field.IsMap() && field.MapValue().Message() == nil:
		case field.IsMap():
			for key, item := range value.Map().Range {
				if !s.adapt(item.Message()) {
					value.Map().Clear(key)
				}
			}
		case field.IsList():
			s.adaptList(field, value.List())
		case s.adapt(value.Message()):
			useStaticSecret(field, value.Message())
		case field.Message().Name() == "Any" || isRequired(m, field):
			keep = false
		default:
			m.Clear(field)
		}
	}
	return keep
}

// isRequired reports whether a message, which is then omitted as a whole, is not valid without a field.
func isRequired(m protoreflect.Message, field protoreflect.FieldDescriptor) bool {
	rest := proto.Clone(m.Interface())
	rest.ProtoReflect().Clear(field)
	return violation(rest) != nil && violation(m.Interface()) == nil
}

func (s *staticCopy) adaptList(field protoreflect.FieldDescriptor, list protoreflect.List) {
	kept := 0
	for i := range list.Len() {
		if item := list.Get(i); s.adapt(item.Message()) {
			useStaticSecret(field, item.Message())
			list.Set(kept, item)
			kept++
		} else if i == list.Len()-1 && field.FullName() == "envoy.config.listener.v3.FilterChain.filters" {
			kept = 0 // the other filters are not valid without the terminal one
		}
	}
	list.Truncate(kept)
}

func useLocalValues(m proto.Message) {
	switch m := m.(type) {
	case *routev3.RouteConfiguration:
		m.ValidateClusters = wrapperspb.Bool(false)
	case *filelogv3.FileAccessLog:
		if m.GetPath() != "" {
			m.Path = os.DevNull
		}
	case *tlsv3.CommonTlsContext:
		if slices.ContainsFunc(m.GetTlsCertificates(), hasMaskedKey) {
			m.TlsCertificates, m.TlsCertificateSdsSecretConfigs = nil, []*tlsv3.SdsSecretConfig{{Name: "certificate"}}
		}
	case *jwtv3.JwtProvider:
		keys := m.GetLocalJwks()
		text := keys.GetInlineString()
		hasShortMask := credential.HasMask(text) && strings.Contains(text, "~") // which is not base64
		if text != "" && isPlaceholderJWKS(text) || hasShortMask {
			keys.Specifier = &corev3.DataSource_InlineString{InlineString: `{"keys":[{"kty":"oct","k":"a2V5"}]}`}
		}
	}
}

func hasMaskedKey(c *tlsv3.TlsCertificate) bool {
	return credential.HasMask(c.GetPrivateKey().GetInlineString() + string(c.GetPrivateKey().GetInlineBytes()))
}

// useStaticSecret makes Envoy build a TLS context immediately, instead of waiting for a secret.
func useStaticSecret(field protoreflect.FieldDescriptor, m protoreflect.Message) {
	secret, ok := m.Interface().(*tlsv3.SdsSecretConfig)
	switch name := string(field.Name()); {
	case !ok, strings.HasPrefix(name, "session_ticket"):
	case strings.HasPrefix(name, "tls_certificate"):
		secret.Name, secret.SdsConfig = "certificate", nil
	case strings.HasPrefix(name, "validation_context"):
		secret.Name, secret.SdsConfig = "roots", nil
	default:
		secret.Name, secret.SdsConfig = "generic", nil
	}
}
