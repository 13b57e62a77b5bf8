package scope

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// keyMetadata are the node metadata values that change outbound config and
// have no field of their own in mesh.Metadata (FLAG-95).
var keyMetadata = []string{
	"CREDENTIAL", "CREDENTIAL_FILE", "DISABLE_HBONE_SEND", "DNS_PROXY_ADDR", "ENABLE_DNS_SERVER", "ENABLE_HBONE", "OUTBOUND_LISTENER_EXACT_BALANCE",
	"TLS_CLIENT_CERT_CHAIN", "TLS_CLIENT_KEY", "TLS_CLIENT_ROOT_CERT",
	"TLS_SERVER_CERT_CHAIN", "TLS_SERVER_KEY", "TLS_SERVER_ROOT_CERT",
}

// key is what decides a proxy's outbound sets and their bytes.
func (s *Scoper) key(p *mesh.Proxy, cfg *sidecarConfig, gateways *MergedGateway, in *imports) Key {
	k := Key{
		Revision: s.view.Revision, Kind: p.Kind, Namespace: p.Namespace, Gateways: gateways.Key(),
		Version: p.Version, Domain: p.Domain, Families: families(p), Network: p.Network, Cluster: p.Cluster,
		Features: s.features(p), home: p.ClusterName(),
	}
	k.Labels, k.selected = s.keys.labels(p)
	if p.Kind == mesh.WaypointProxy {
		k.Gateways = waypointNames(p)
		k.Features += flag(p.HasDoubleHBONE()) + flag(p.ForwardsClientIdentity())
	}
	if p.RoutesToPool() {
		k.Features += "pool"
	}
	if s.view.SharesGlobalServices() {
		k.Features += flag(p.IsAmbientGateway()) + flag(p.IsIngress())
	}
	if cfg != nil {
		k.Sidecar = cfg.Namespace + "/" + cfg.Name
	}
	if s.keys.locality || in.localityDependent {
		k.Locality = p.Locality
	}
	if in.nodeDependent {
		k.Node = p.Node
	}
	if len(p.IPs) > 0 && s.keys.headless[p.IPs[0]] {
		k.Address = p.IPs[0]
	}
	return k
}

// WithoutCluster returns the key without the proxy's cluster.
func (k Key) WithoutCluster() Key {
	k.home, k.Cluster = "", ""
	return k
}

// WithoutLocation returns the key without the proxy's cluster, network, locality and node.
func (k Key) WithoutLocation() Key {
	k.home, k.Cluster, k.Network, k.Locality, k.Node = "", "", "", "", ""
	return k
}

// ForRouting returns the key without the attributes that affect only clusters and endpoints: the locality, the node and the labels
// of failover priorities. Scopes with the same result have the same route configurations, and the same listeners apart from tracing tags.
func (k Key) ForRouting() Key {
	k.Locality, k.Node = "", ""
	k.Labels = k.selected
	return k
}

func families(p *mesh.Proxy) string {
	out := ""
	if p.IPv4 {
		out = "4"
	}
	if p.IPv6 {
		out += "6"
	}
	return out
}

// features is the node metadata and proxy config that change outbound config,
// canonical. Routers add what their listeners' tags say of the workload. Whatever else
// outbound listeners are to read of a proxy belongs here: all that share them compare it.
func (s *Scoper) features(p *mesh.Proxy) string {
	var b strings.Builder
	add := func(values ...string) {
		for _, v := range values {
			if v != "" {
				b.WriteString(strconv.Quote(v))
			}
			b.WriteByte(';')
		}
	}
	m := &p.Metadata
	add(flag(m.DNSCapture)+flag(m.DNSAutoAllocate)+flag(m.HTTP10)+flag(m.Unprivileged)+flag(p.DiscoversWorkloads()),
		m.Interception, m.HTTPProxyPort, m.IdleTimeout, strings.Join(m.NetworkView, ","))
	for _, name := range s.keys.metadata {
		add(m.Raw[name])
	}
	add(s.ConfigKey(p.Config))
	add(fmt.Sprint(p.OwnPorts()))
	if p.Kind != mesh.SidecarProxy {
		names := p.OwnNames()
		add(names[:]...)
	}
	return b.String()
}

func flag(on bool) string {
	if on {
		return "1"
	}
	return "0"
}

// keyIndex is which labels and metadata anything in a view looks at.
type keyIndex struct {
	root        string
	byNamespace map[string][]map[string]string // selectors of rules for proxies of the namespace
	routers     map[string][]map[string]string // the same, of policies that only change routers outbound
	anywhere    []map[string]string            // sourceLabels of VirtualServices
	priorities  []string                       // label names of failoverPriority, sorted
	metadata    []string                       // names, sorted
	locality    bool                           // some load balancing looks at the proxy's locality
	configs     map[*meshconfig.ProxyConfig]string
	// headless are the addresses that listeners leave out for their own pods (HL-5);
	// nil: none.
	headless map[string]bool
}

func indexKeys(view *mesh.View) *keyIndex {
	x := &keyIndex{
		root: view.RootNamespace, byNamespace: map[string][]map[string]string{}, routers: map[string][]map[string]string{},
		configs: map[*meshconfig.ProxyConfig]string{},
	}
	names := map[string]bool{}
	for _, name := range keyMetadata {
		names[name] = true
	}
	for _, cfg := range view.EnvoyFilters {
		x.selecting(x.byNamespace, cfg.Namespace, EnvoyFilterPolicy{cfg.Spec})
		for _, patch := range cfg.Spec.GetConfigPatches() {
			for name := range patch.GetMatch().GetProxy().GetMetadata() {
				names[name] = true
			}
		}
	}
	x.metadata = slices.Sorted(maps.Keys(names))
	x.headless = headlessAddresses(view)
	x.indexRoutes(view)
	x.indexBalancing(view)
	if policies := view.Policies; policies != nil {
		for _, cfg := range policies.Telemetries {
			x.selecting(x.byNamespace, cfg.Namespace, cfg.Spec)
		}
		for _, cfg := range policies.WasmPlugins {
			x.selecting(x.byNamespace, cfg.Namespace, cfg.Spec)
		}
		x.indexAuthorization(view)
		for _, cfg := range policies.RequestAuthentications {
			x.selecting(x.routers, cfg.Namespace, cfg.Spec)
		}
	}
	return x
}

// indexAuthorization notes the selectors of AuthorizationPolicies: they are part of what
// routers listen on, and of the listeners for wildcard hosts of dynamic DNS, where those
// in the host's namespace are for callers of any.
func (x *keyIndex) indexAuthorization(view *mesh.View) {
	wildcards := map[string]bool{} // namespaces of such hosts
	for _, svc := range view.Services {
		if view.DynamicWildcard(svc) {
			wildcards[svc.Namespace] = true
		}
	}
	for _, cfg := range view.Policies.AuthorizationPolicies {
		switch {
		case wildcards[cfg.Namespace]:
			x.anywhere = append(x.anywhere, cfg.Spec.GetSelector().GetMatchLabels())
		case len(wildcards) > 0:
			x.selecting(x.byNamespace, cfg.Namespace, cfg.Spec)
		default:
			x.selecting(x.routers, cfg.Namespace, cfg.Spec)
		}
	}
}

func headlessAddresses(view *mesh.View) map[string]bool {
	if !view.Flags.HeadlessFilterChainListener {
		return nil
	}
	out := map[string]bool{}
	for _, svc := range view.Services {
		if svc.Headless() {
			for _, row := range view.Endpoints.Of(svc.Host, svc.Namespace) {
				out[row.Address] = true
			}
		}
	}
	return out
}

// selecting notes the labels that a policy selects by.
func (x *keyIndex) selecting(index map[string][]map[string]string, namespace string, policy Policy) {
	if len(TargetRefs(policy)) > 0 {
		return
	}
	if labels := policy.GetSelector().GetMatchLabels(); len(labels) > 0 {
		index[namespace] = append(index[namespace], labels)
	}
}

// indexRoutes notes the sourceLabels that routes match.
func (x *keyIndex) indexRoutes(view *mesh.View) {
	for _, vs := range view.VirtualServices {
		for _, labels := range routespec.SourceLabels(vs.Spec) {
			if !slices.ContainsFunc(x.anywhere, func(known map[string]string) bool { return maps.Equal(known, labels) }) {
				x.anywhere = append(x.anywhere, labels)
			}
		}
	}
}

// labels are the pairs of a pod's labels that decide: those of every selector
// that selects it, and the values that failover priorities compare. Two pods
// with the same ones are selected alike. The second result omits the failover priorities.
func (x *keyIndex) labels(p *mesh.Proxy) (all, selected string) {
	pairs := map[string]bool{}
	note := func(selectors []map[string]string) {
		for _, labels := range selectors {
			if !p.Labels.Include(labels) {
				continue
			}
			for k, v := range labels {
				pairs[strconv.Quote(k)+"="+strconv.Quote(v)] = true
			}
		}
	}
	namespaces := []string{p.Namespace}
	if x.root != p.Namespace {
		namespaces = append(namespaces, x.root)
	}
	for _, ns := range namespaces {
		note(x.byNamespace[ns])
		if p.Kind != mesh.SidecarProxy {
			note(x.routers[ns])
		}
	}
	note(x.anywhere)
	withValues := func(names ...string) string {
		for _, name := range names {
			if v, ok := p.Labels.Lookup(name); ok {
				pairs[strconv.Quote(name)+"="+strconv.Quote(v)] = true
			}
		}
		return strings.Join(slices.Sorted(maps.Keys(pairs)), ",")
	}
	selected = withValues(GatewayNameLabel)
	if len(x.priorities) == 0 {
		return selected, selected
	}
	return withValues(x.priorities...), selected
}

// ConfigKey is all of a proxy config that xDS is made from, serialised; empty:
// nothing set. Whoever shares something between proxies compares it.
func (s *Scoper) ConfigKey(c *meshconfig.ProxyConfig) string {
	x := s.keys
	if c == nil {
		return ""
	}
	text, ok := x.configs[c]
	if !ok {
		part := &meshconfig.ProxyConfig{
			Tracing: c.GetTracing(), ProxyHeaders: c.GetProxyHeaders(), GatewayTopology: c.GetGatewayTopology(),
			ConnectionSettings: c.GetConnectionSettings(), ExtraStatTags: c.GetExtraStatTags(),
		}
		raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(part)
		if err == nil {
			text = string(raw)
		}
		x.configs[c] = text
	}
	return text
}
