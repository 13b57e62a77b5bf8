package dependency

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/shared/podtext"
)

// ReferencedServices is the EnvoyFilter annotation that exempts services from the gateway cluster filter.
const ReferencedServices = "envoyfilter.istio.io/referenced-services"

// proxyRecords returns the hosts that any sidecar pod of a namespace connects to. Metrics rarely show them.
func (x *Hosts) proxyRecords(w *workloads) (list []Record) {
	dns := x.clusterDNS()
	for _, namespace := range slices.Sorted(maps.Keys(x.View.Namespaces)) {
		if len(w.byNamespace[namespace]) == 0 {
			continue
		}
		c := Client{Namespace: namespace}
		list = append(list, x.envoyNeeds(c, mesh.SidecarProxy, func(scope.Policy, string) bool { return true })...)
		list = append(list, forHosts(Record{Client: c, Kind: Proxy, Weak: true, relation: "cluster DNS"}, dns...)...)
	}
	return list
}

// findProviders returns the trace collectors, log collectors and authorizers that each workload's sidecar uses. No metric shows them.
func (x *Index) findProviders() (list []Record) {
	hasService := func(provider *meshconfig.MeshConfig_ExtensionProvider) bool {
		_, service := providerService(provider)
		return service != ""
	}
	for _, view := range x.mesh.Views {
		if !slices.ContainsFunc(view.Config.GetExtensionProviders(), hasService) {
			continue
		}
		done := map[Client]bool{}
		for _, proxy := range view.Proxies {
			client := ClientOf(proxy.Pod)
			if done[client] || proxy.Kind != mesh.SidecarProxy {
				continue
			}
			done[client] = true
			for _, provider := range filter.ProvidersInUse(proxy) {
				role, service := providerService(provider)
				host := service[strings.IndexByte(service, '/')+1:]
				if host != "" && !slices.ContainsFunc(view.ServicesByHost(host), IsPlaceholder) {
					relation := role + " provider " + provider.GetName()
					list = append(list, Record{Client: client, Host: host, Name: host, Port: providerPort(provider), Kind: Proxy, relation: relation})
				}
			}
		}
	}
	return list
}

// clusterDNS returns the cluster's name servers. A resolver retries over TCP, through the sidecar, if an answer is too large for UDP.
func (x *Hosts) clusterDNS() (hosts []string) {
	const dnsPort = 53
	for _, svc := range slices.Concat(x.ByNamespace["kube-system"], x.ByNamespace["openshift-dns"]) {
		if svc.Port(dnsPort) != nil && !svc.Headless() {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}

// envoyNeeds returns the services that Envoy itself connects to.
func (x *Hosts) envoyNeeds(c Client, kind mesh.ProxyKind, selects func(scope.Policy, string) bool) (list []Record) {
	applies := func(policy scope.Policy, owner string) bool {
		return (owner == c.Namespace || owner == x.View.RootNamespace) && selects(policy, owner)
	}
	add := func(relation string, source result.Ref, hosts ...string) {
		weak := c.Name == "" || source.IsZero()
		list = append(list, forHosts(Record{Client: c, Kind: Proxy, Weak: weak, Source: source, relation: relation}, hosts...)...)
	}
	// Unused providers are included, because any later Telemetry or AuthorizationPolicy can enable one.
	for _, provider := range x.View.Config.GetExtensionProviders() {
		role, service := providerService(provider)
		host := service[strings.IndexByte(service, '/')+1:]
		if host != "" && !slices.ContainsFunc(x.View.ServicesByHost(host), IsPlaceholder) {
			add(role+" provider "+provider.GetName(), result.Ref{}, host)
		}
	}
	// The gateway cluster filter drops JWKS hosts unless Envoy fetches the keys.
	needsJWKS := kind == mesh.SidecarProxy || slices.Contains([]string{"hybrid", "true", "envoy"}, x.View.Flags.RemoteJWKS)
	for _, cfg := range x.View.Policies.RequestAuthentications {
		if !needsJWKS || !applies(cfg.Spec, cfg.Namespace) {
			continue
		}
		for _, rule := range cfg.Spec.GetJwtRules() {
			if u, err := url.Parse(rule.GetJwksUri()); err == nil {
				add("JWKS host of", cfg.Ref(), x.LookUp(u.Hostname(), c.Namespace)...)
			}
		}
	}
	for _, cfg := range x.View.EnvoyFilters {
		if applies(scope.EnvoyFilterPolicy{EnvoyFilter: cfg.Spec}, cfg.Namespace) {
			add("named by", cfg.Ref(), x.NamedByFilter(cfg, kind)...)
		}
	}
	for _, cfg := range x.View.Policies.WasmPlugins {
		if applies(cfg.Spec, cfg.Namespace) {
			add("named by", cfg.Ref(), x.NamedIn(append(stringsIn(cfg.Spec.GetPluginConfig()), stringsIn(cfg.Spec.GetVmConfig())...)...)...)
		}
	}
	return list
}

// NamedByFilter returns the hosts that an EnvoyFilter's patches for one kind of proxy refer to.
func (x *Hosts) NamedByFilter(cfg *snapshot.EnvoyFilter, kind mesh.ProxyKind) []string {
	return x.NamedIn(envoyFilterStrings(cfg, kind)...)
}

// NamedIn returns the hosts whose qualified names appear in some texts, sorted.
func (x *Hosts) NamedIn(texts ...string) (hosts []string) {
	for name := range podtext.Names(strings.Join(texts, " ")) {
		hosts = append(hosts, x.LookUp(name, "")...)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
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

func providerPort(provider *meshconfig.MeshConfig_ExtensionProvider) (port int) {
	for field, value := range provider.ProtoReflect().Range {
		if field.Message() == nil {
			continue
		}
		if config, ok := value.Message().Interface().(interface{ GetPort() uint32 }); ok {
			port = int(config.GetPort())
		}
	}
	return port
}

// envoyFilterStrings returns the strings that can name a cluster in the patches for one kind of proxy.
func envoyFilterStrings(cfg *snapshot.EnvoyFilter, kind mesh.ProxyKind) []string {
	var out []string
	for _, patch := range cfg.Spec.GetConfigPatches() {
		context := patch.GetMatch().GetContext()
		if context == networking.EnvoyFilter_ANY || (context == networking.EnvoyFilter_GATEWAY) == (kind == mesh.RouterProxy) {
			cluster := patch.GetMatch().GetCluster()
			out = append(out, cfg.Annotations[ReferencedServices], cluster.GetName(), cluster.GetService())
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
