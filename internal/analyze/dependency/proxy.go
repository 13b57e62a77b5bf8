package dependency

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/patchcontext"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/podtext"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// GatewayFilterRisk accompanies every recommendation of the gateway cluster filter (istio/istio#29131).
const GatewayFilterRisk = "Live requests briefly get 503 whenever a route switches to another Service, " +
	"or a new route arrives before its cluster. diff --fail-on unsafe-order reports such a switch."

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

// findCallouts returns the hosts that each workload's proxy calls itself. No metric shows them.
func (x *Index) findCallouts() (list []Record) {
	callouts := dataplane.NewCallouts(x.mesh)
	if len(callouts) == 0 {
		return nil
	}
	for _, view := range x.mesh.Views {
		done := map[Client]bool{}
		for _, proxy := range view.Proxies {
			client := ClientOf(proxy.Pod)
			if done[client] {
				continue
			}
			done[client] = true
			for _, c := range callouts.Of(proxy) {
				r := Record{Client: client, Host: c.Host, Name: c.Host, Port: c.Port, Kind: Proxy, Source: c.Source, relation: c.Role, Callout: c}
				if !c.Source.IsZero() {
					r.relation += " of"
				}
				if c.Host != "" {
					list = append(list, r)
				}
			}
		}
	}
	return list
}

// isInEffect is false for the callout of a patch that matches nothing in the client's proxy.
func (w *Witnesses) isInEffect(d declaration) bool {
	pod := w.comparison.Clients[d.client].Pods[reach.Head]
	return d.Callout == nil || !d.Callout.Dormant && pod.HasProxy() && w.comparison.Networks[reach.Head].Uses(pod.Proxy(), d.Callout)
}

// needsImport reports whether a proxy has a callout in its configuration, and no EnvoyFilter adds the cluster.
func (c *SidecarCheck) needsImport(proxy *mesh.Proxy, callout *dataplane.Callout) bool {
	if callout == nil {
		return true
	}
	if c.network == nil {
		c.network = dataplane.New(c.index.mesh)
	}
	_, isAdded := dataplane.AddedBy(proxy, networking.EnvoyFilter_CLUSTER)[callout.Cluster]
	return !isAdded && c.network.Uses(proxy, callout)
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

// envoyNeeds returns the services that Envoy might need in addition to its callouts, such as a host whose cluster name a script builds.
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
		if p := dataplane.ProviderOf(provider); p.IsKnown(x.View) {
			add(p.String(), result.Ref{}, p.Host)
		}
	}
	// A Sidecar keeps JWKS hosts even while istiod fetches the keys. The gateway cluster filter adds them when that changes.
	for _, cfg := range x.View.Policies.RequestAuthentications {
		if kind != mesh.SidecarProxy || !applies(cfg.Spec, cfg.Namespace) {
			continue
		}
		for _, rule := range cfg.Spec.GetJwtRules() {
			if u, err := url.Parse(rule.GetJwksUri()); err == nil {
				add("JWKS host of", cfg.Ref(), x.LookUp(u.Hostname(), c.Namespace)...)
			}
		}
	}
	for _, named := range x.extensionHosts(kind) {
		if applies(named.Policy, named.Source.Namespace) {
			add("named by", named.Source, named.Hosts...)
		}
	}
	return list
}

// ExtensionHosts are the hosts that the settings of an EnvoyFilter or WasmPlugin name.
type ExtensionHosts struct {
	Source result.Ref
	Policy scope.Policy // selects the proxies
	Hosts  []string
}

// extensionHosts is NamedByExtensions for the index's own revision.
func (x *Hosts) extensionHosts(kind mesh.ProxyKind) []ExtensionHosts {
	list, isKnown := x.extensions.Load(kind)
	if !isKnown {
		list, _ = x.extensions.LoadOrStore(kind, x.NamedByExtensions(x.View, kind))
	}
	return list.([]ExtensionHosts)
}

// NamedByExtensions returns the hosts that the filters and plugins of a revision might call from one kind of proxy.
// suggest keeps these hosts, and diff warns if a proxy loses one.
func (x *Hosts) NamedByExtensions(view *mesh.View, kind mesh.ProxyKind) (list []ExtensionHosts) {
	for _, cfg := range view.EnvoyFilters {
		list = append(list, ExtensionHosts{cfg.Ref(), scope.EnvoyFilterPolicy{EnvoyFilter: cfg.Spec}, x.NamedByFilter(cfg, kind)})
	}
	for _, cfg := range view.Policies.WasmPlugins {
		settings := append(stringsIn(cfg.Spec.GetPluginConfig()), stringsIn(cfg.Spec.GetVmConfig())...)
		list = append(list, ExtensionHosts{cfg.Ref(), cfg.Spec, x.NamedIn(append(settings, view.Policies.Script(cfg))...)})
	}
	return slices.DeleteFunc(list, func(named ExtensionHosts) bool { return len(named.Hosts) == 0 })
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

// envoyFilterStrings returns the strings that can name a cluster in the patches for one kind of proxy.
func envoyFilterStrings(cfg *snapshot.EnvoyFilter, kind mesh.ProxyKind) []string {
	var out []string
	for _, patch := range cfg.Spec.GetConfigPatches() {
		if patchcontext.Selects(patch.GetMatch().GetContext(), kind) {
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
