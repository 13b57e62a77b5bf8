package suggest

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/hostname"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// referencedServices is the EnvoyFilter annotation that exempts services from the gateway cluster filter.
const referencedServices = "envoyfilter.istio.io/referenced-services"

// declare collects the hosts that the mesh configuration itself requires.
func (p *planner) declare() {
	mightOmitTCP := p.Traffic != nil && p.Traffic.MightOmitTCP(p.current.Mesh())
	for _, t := range p.targets {
		p.declareNeighbors(t, mightOmitTCP)
		for _, s := range t.scopes {
			x := p.index(s.View)
			x.addProxyDependencies(t.declared, t.namespace, mesh.SidecarProxy, func(scope.Policy, string) bool { return true })
			x.addLocalReferences(t.declared, t.namespace)
			x.addAuthorized(t)
			t.declared.add(s.OutboundPolicy.GetEgressProxy().GetHost(), "egress proxy")
		}
	}
	for _, c := range p.gateways {
		for _, proxy := range c.samples {
			attaches := func(policy scope.Policy, namespace string) bool { return scope.Attaches(policy, namespace, proxy) }
			p.index(proxy.View).addProxyDependencies(c.declared, c.namespace, mesh.RouterProxy, attaches)
		}
	}
}

// addProxyDependencies adds the services that Envoy itself connects to. Metrics never show them.
func (x *hostIndex) addProxyDependencies(n needs, namespace string, kind mesh.ProxyKind, selects func(scope.Policy, string) bool) {
	applies := func(policy scope.Policy, owner string) bool {
		return (owner == namespace || owner == x.view.RootNamespace) && selects(policy, owner)
	}
	// Unused providers are included, because any later Telemetry or AuthorizationPolicy can enable one.
	for _, provider := range x.view.Config.GetExtensionProviders() {
		role, service := providerService(provider)
		if host := service[strings.IndexByte(service, '/')+1:]; !slices.ContainsFunc(x.view.ServicesByHost(host), isPlaceholder) {
			n.add(host, role+" provider "+provider.GetName())
		}
	}
	// The gateway cluster filter drops JWKS hosts unless Envoy fetches the keys.
	if kind == mesh.SidecarProxy || slices.Contains([]string{"hybrid", "true", "envoy"}, x.view.Flags.RemoteJWKS) {
		for _, cfg := range x.view.Policies.RequestAuthentications {
			for _, rule := range cfg.Spec.GetJwtRules() {
				if u, err := url.Parse(rule.GetJwksUri()); err == nil && applies(cfg.Spec, cfg.Namespace) {
					x.addNamed(n, namespace, "JWKS host of "+refText(cfg.Ref()), u.Hostname())
				}
			}
		}
	}
	for _, cfg := range x.view.EnvoyFilters {
		if applies(scope.EnvoyFilterPolicy{EnvoyFilter: cfg.Spec}, cfg.Namespace) {
			x.addNamed(n, "", "named by "+refText(cfg.Ref()), envoyFilterStrings(cfg, kind)...)
		}
	}
	for _, cfg := range x.view.Policies.WasmPlugins {
		if applies(cfg.Spec, cfg.Namespace) {
			x.addNamed(n, "", "named by "+refText(cfg.Ref()), append(stringsIn(cfg.Spec.GetPluginConfig()), stringsIn(cfg.Spec.GetVmConfig())...)...)
		}
	}
}

var providerRoles = map[protoreflect.Name]string{
	"zipkin": "tracing", "datadog": "tracing", "lightstep": "tracing", "opencensus": "tracing", "skywalking": "tracing",
	"opentelemetry": "tracing", "envoy_ext_authz_http": "authorization", "envoy_ext_authz_grpc": "authorization",
	"envoy_http_als": "access log", "envoy_tcp_als": "access log", "envoy_otel_als": "access log",
}

// providerService returns the "[namespace/]host" of any kind of provider that has one.
func providerService(provider *meshconfig.MeshConfig_ExtensionProvider) (role, service string) {
	for field, value := range provider.ProtoReflect().Range {
		if field.Message() == nil {
			continue
		}
		if config, ok := value.Message().Interface().(interface{ GetService() string }); ok {
			return cmp.Or(providerRoles[field.Name()], "extension"), config.GetService()
		}
	}
	return "", ""
}

// envoyFilterStrings returns the strings that can name a cluster in the patches for one kind of proxy.
func envoyFilterStrings(cfg *snapshot.EnvoyFilter, kind mesh.ProxyKind) []string {
	var out []string
	for _, patch := range cfg.Spec.GetConfigPatches() {
		context := patch.GetMatch().GetContext()
		if context == networking.EnvoyFilter_ANY || (context == networking.EnvoyFilter_GATEWAY) == (kind == mesh.RouterProxy) {
			cluster := patch.GetMatch().GetCluster()
			out = append(out, cfg.Annotations[referencedServices], cluster.GetName(), cluster.GetService())
			out = append(out, stringsIn(patch.GetPatch().GetValue())...)
		}
	}
	return out
}

func stringsIn(m proto.Message) []string {
	var out []string
	_ = protorange.Range(m.ProtoReflect(), func(path protopath.Values) error { // the callback never fails
		if text, ok := path.Index(-1).Value.Interface().(string); ok {
			out = append(out, text)
		}
		return nil
	})
	return out
}

// addLocalReferences adds the hosts that a namespace has an alias or a DestinationRule for.
func (x *hostIndex) addLocalReferences(n needs, namespace string) {
	for _, svc := range x.byNamespace[namespace] {
		if svc.ExternalName != "" {
			n.add(svc.Host, "ExternalName "+refText(svc.Ref))
		}
	}
	for _, cfg := range x.view.DestinationRules {
		if cfg.Namespace != namespace {
			continue
		}
		host := x.view.ResolveHost(cfg.Spec.GetHost(), namespace)
		if len(x.view.ServicesByHost(host)) > 0 && x.view.Service(host, namespace) == nil {
			n.add(host, "host of "+refText(cfg.Ref()))
		}
	}
}

// addNamed adds every host whose name appears in the texts.
func (x *hostIndex) addNamed(n needs, namespace, evidence string, texts ...string) {
	for _, text := range texts {
		for _, name := range namesIn(text) {
			for _, host := range x.lookUp(name, namespace) {
				n.add(host, evidence)
			}
		}
	}
}

// lookUp resolves a name from configuration. It also accepts the qualified name of a Service that is not in the input.
func (x *hostIndex) lookUp(name, namespace string) []string {
	name = normalize(name)
	if name == "" || hostname.IsWildcard(name) && x.view.ServicesByHost(name) == nil {
		return nil
	}
	hosts := x.resolve(name, namespace)
	if service := x.serviceName(name); len(hosts) == 0 && service != "" && strings.Contains(name, ".svc") {
		return []string{service}
	}
	return hosts
}

// namesIn returns the possible DNS names in free text, such as URLs, cluster names and Lua code.
func namesIn(text string) []string {
	// Protobuf type URLs would match a ServiceEntry for *.googleapis.com.
	text = strings.ReplaceAll(strings.ToLower(text), "type.googleapis.com/", "/")
	return strings.FieldsFunc(text, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '.' && r != '-' && r != '*'
	})
}
