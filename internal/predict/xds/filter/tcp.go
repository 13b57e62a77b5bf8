package filter

import (
	"cmp"
	"net"
	"strconv"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	mongov3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/mongo_proxy/v3"
	redisv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/redis_proxy/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// TCPTarget is a TCP chain that leads to one cluster.
type TCPTarget struct {
	Class      Class
	Cluster    string
	StatPrefix string                      // empty: the cluster's name
	Subset     string                      // of rule, for its hash policy and tunnel
	Rule       *networking.DestinationRule // of the destination; nil: none
	Port       mesh.Port                   // the listener's
	exchange   bool                        // TCP metadata exchange
	NoTunnel   bool                        // AUTO_PASSTHROUGH: the rule's tunnel is not applied
	// authorized adds this workload's RBAC and ext_authz filters: inbound and
	// gateway servers; not AUTO_PASSTHROUGH.
	authorized bool
	// service is a DYNAMIC_DNS wildcard whose names the SNI tells; nil: none.
	Service *mesh.Service
}

// TCPRoutes is a TCP chain that leads where a VirtualService's route says.
type TCPRoutes struct {
	Class      Class
	Routes     []*networking.RouteDestination // at least one
	From       *snapshot.Meta                 // the VirtualService
	Port       mesh.Port
	Exchange   bool
	Authorized bool
}

// ToCluster builds the network filters of a chain with one destination
// (SIZE-16; Istio pilot/pkg/networking/core/networkfilter.go).
func (b *Builder) ToCluster(p *mesh.Proxy, t TCPTarget) []*listenerv3.Filter {
	if t.StatPrefix == "" {
		t.StatPrefix = t.Cluster
	}
	m := b.tcpProxy(p, t.StatPrefix, t.Rule)
	m.ClusterSpecifier = &tcpproxyv3.TcpProxy_Cluster{Cluster: t.Cluster}
	hashBySource(m, t.Rule, t.Subset)
	if !t.NoTunnel {
		tunnel(m, t.Rule, t.Subset)
	}
	stack := b.ProtocolFilters(p, t.Class, t.Port.Protocol, m, t.Cluster)
	return b.NetworkFilters(p, t.Class, t.Port.Number, stack, t.exchange, t.authorized, t.Service)
}

// ForTCPRoutes builds the network filters of a VirtualService's tcp or
// tls route.
func (b *Builder) ForTCPRoutes(s *scope.Scope, p *mesh.Proxy, t TCPRoutes) []*listenerv3.Filter {
	first := t.Routes[0].GetDestination()
	service := s.Service(first.GetHost())
	var rule *networking.DestinationRule
	if service != nil {
		rule = OutboundRule(s, service.Service, p)
	}
	if len(t.Routes) == 1 {
		target := TCPTarget{
			Class:      t.Class,
			Cluster:    cluster.ForDestination(first, service, t.Port.Number, false),
			Subset:     first.GetSubset(),
			Rule:       rule,
			Port:       t.Port,
			exchange:   t.Exchange,
			authorized: t.Authorized,
		}
		if pattern := b.View.Config.GetOutboundClusterStatName(); pattern != "" && service != nil {
			target.StatPrefix = cluster.StatName(pattern, service.Service, first.GetHost(), first.GetSubset(), t.Port, 0)
		}
		return b.ToCluster(p, target)
	}
	prefix := t.From.Name + "." + t.From.Namespace
	m := b.tcpProxy(p, prefix, rule)
	weighted := weightedClusters(t.Routes, func(d *networking.Destination) string {
		return cluster.ForDestination(d, s.Service(d.GetHost()), t.Port.Number, false)
	})
	m.ClusterSpecifier = &tcpproxyv3.TcpProxy_WeightedClusters{WeightedClusters: weighted}
	hashBySource(m, rule, "")
	tunnel(m, rule, "")
	cluster := ""
	if len(weighted.Clusters) > 0 {
		cluster = weighted.Clusters[0].Name
	}
	stack := b.ProtocolFilters(p, t.Class, t.Port.Protocol, m, cluster)
	return b.NetworkFilters(p, t.Class, t.Port.Number, stack, t.Exchange, t.Authorized, nil)
}

func weightedClusters(routes []*networking.RouteDestination, name func(*networking.Destination) string,
) *tcpproxyv3.TcpProxy_WeightedCluster {
	out := &tcpproxyv3.TcpProxy_WeightedCluster{}
	for _, r := range routes {
		if r.GetWeight() > 0 {
			out.Clusters = append(out.Clusters,
				&tcpproxyv3.TcpProxy_WeightedCluster_ClusterWeight{Name: name(r.GetDestination()), Weight: uint32(r.GetWeight())})
		}
	}
	return out
}

// InboundTCP returns the filters of a sidecar's inbound TCP chain. look is nil outside HBONE tunnels.
func (b *Builder) InboundTCP(p *mesh.Proxy, look *Lookups, t TCPTarget) []*listenerv3.Filter {
	look = cmp.Or(look, b.Lookups(p, Inbound))
	m := b.tcpProxy(p, t.StatPrefix, nil)
	m.ClusterSpecifier = &tcpproxyv3.TcpProxy_Cluster{Cluster: t.Cluster}
	return append(b.leadingFilters(p, look, Inbound, t.Port.Number, true, true), b.protocolFilters(look, t.Port.Protocol, m, t.Cluster)...)
}

// OutboundRule is the DestinationRule that applies to a service; nil if none.
func OutboundRule(s *scope.Scope, svc *mesh.Service, p *mesh.Proxy) *networking.DestinationRule {
	if rule := s.DestinationRule(svc, p); rule != nil {
		return rule.Spec
	}
	return nil
}

// tcpProxy is a TCP proxy without a destination.
func (b *Builder) tcpProxy(p *mesh.Proxy, statPrefix string, rule *networking.DestinationRule) *tcpproxyv3.TcpProxy {
	tcp := rule.GetTrafficPolicy().GetConnectionPool().GetTcp()
	m := &tcpproxyv3.TcpProxy{
		StatPrefix:                      statPrefix,
		IdleTimeout:                     tcp.GetIdleTimeout(),
		MaxDownstreamConnectionDuration: tcp.GetMaxConnectionDuration(),
	}
	if m.IdleTimeout == nil {
		m.IdleTimeout = envoy.ParseDuration(p.Metadata.IdleTimeout)
	}
	return m
}

// hashBySource sets the hash policy of a DestinationRule's useSourceIp.
func hashBySource(m *tcpproxyv3.TcpProxy, rule *networking.DestinationRule, subset string) {
	use := rule.GetTrafficPolicy().GetLoadBalancer().GetConsistentHash().GetUseSourceIp()
	for _, s := range rule.GetSubsets() {
		if s.GetName() != subset {
			continue
		}
		if lb := s.GetTrafficPolicy().GetLoadBalancer(); lb != nil {
			use = lb.GetConsistentHash().GetUseSourceIp()
		}
		break
	}
	if use {
		m.HashPolicy = []*typev3.HashPolicy{{PolicySpecifier: &typev3.HashPolicy_SourceIp_{SourceIp: &typev3.HashPolicy_SourceIp{}}}}
	}
}

// tunnel sets a DestinationRule's tunnel.
func tunnel(m *tcpproxyv3.TcpProxy, rule *networking.DestinationRule, subset string) {
	set := rule.GetTrafficPolicy().GetTunnel()
	if subset != "" {
		set = nil
		for _, s := range rule.GetSubsets() {
			if s.GetName() == subset {
				set = s.GetTrafficPolicy().GetTunnel()
				break
			}
		}
	}
	if set != nil {
		m.TunnelingConfig = &tcpproxyv3.TcpProxy_TunnelingConfig{
			Hostname: net.JoinHostPort(set.GetTargetHost(), strconv.FormatUint(uint64(set.GetTargetPort()), 10)),
			UsePost:  set.GetProtocol() == "POST",
		}
	}
}

// ProtocolFilters are the terminal filters of a chain by its port's protocol
// (FLAG-63).
func (b *Builder) ProtocolFilters(p *mesh.Proxy, class Class, protocol mesh.Protocol, m *tcpproxyv3.TcpProxy, cluster string) []*listenerv3.Filter {
	return b.protocolFilters(b.Lookups(p, class), protocol, m, cluster)
}

func (b *Builder) protocolFilters(look *Lookups, protocol mesh.Protocol, m *tcpproxyv3.TcpProxy, cluster string) []*listenerv3.Filter {
	m.AccessLog = append(m.AccessLog, look.TCPLog...)
	tcp := envoy.NetworkFilter(envoy.TCPProxy, envoy.ToAny(m))
	switch flags := &b.View.Flags; {
	case protocol == mesh.Mongo && flags.MongoFilter:
		return []*listenerv3.Filter{
			envoy.NetworkFilter("envoy.filters.network.mongo_proxy", envoy.ToAny(&mongov3.MongoProxy{StatPrefix: m.StatPrefix})), tcp,
		}
	case protocol == mesh.Redis && flags.RedisFilter:
		return []*listenerv3.Filter{envoy.NetworkFilter("envoy.filters.network.redis_proxy", envoy.ToAny(&redisv3.RedisProxy{
			LatencyInMicros: true,
			StatPrefix:      m.StatPrefix,
			Settings:        &redisv3.RedisProxy_ConnPoolSettings{OpTimeout: &durationpb.Duration{Seconds: 5}},
			PrefixRoutes: &redisv3.RedisProxy_PrefixRoutes{
				CatchAllRoute: &redisv3.RedisProxy_PrefixRoutes_Route{Cluster: cluster},
			},
		}))}
	case protocol == mesh.MySQL && flags.MySQLFilter:
		return []*listenerv3.Filter{envoy.NetworkFilter("envoy.filters.network.mysql_proxy", mysqlProxy(m.StatPrefix)), tcp}
	}
	return []*listenerv3.Filter{tcp}
}

// mysqlProxy is an envoy.extensions.filters.network.mysql_proxy.v3.MySQLProxy:
// its field 1 is the stat prefix. The type is in Envoy's contrib API only.
func mysqlProxy(statPrefix string) *anypb.Any {
	value := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), statPrefix)
	return &anypb.Any{TypeUrl: "type.googleapis.com/envoy.extensions.filters.network.mysql_proxy.v3.MySQLProxy", Value: value}
}

// NetworkFilters puts what comes before a chain's terminal filters (Istio
// networkfilter.go buildCompleteNetworkFilters).
func (b *Builder) NetworkFilters(p *mesh.Proxy, class Class, port int, stack []*listenerv3.Filter,
	exchange, authorized bool, service *mesh.Service,
) []*listenerv3.Filter {
	look := b.Lookups(p, class)
	if service != nil {
		// istiod makes policy filters for a chain with a service of its own, even outbound.
		own := *look
		own.service, own.policyFilters = service, b.policyFilters(p, service, false)
		authorized, look = true, &own
	}
	out := b.leadingFilters(p, look, class, port, exchange, authorized)
	if class == Outbound && b.View.DynamicWildcard(service) {
		out = append(out, envoy.SNIForwardProxy(envoy.DNSCache(service.Host, cluster.ForwardProxyFamily(b.View, p)), port))
	}
	return append(out, stack...)
}

// leadingFilters are metadata exchange, authorization, extensions and statistics.
func (b *Builder) leadingFilters(p *mesh.Proxy, look *Lookups, class Class, port int, exchange, authorized bool) []*listenerv3.Filter {
	var out []*listenerv3.Filter
	if exchange && b.View.Flags.MetadataExchange {
		out = append(out, look.Exchange.TCP)
	}
	if authorized {
		out = append(out, look.customTCP...)
	}
	wasm := b.extensionsFor(p, class, port, true, look.service)
	out = append(out, wasm.network(phaseAuthn)...)
	out = append(out, wasm.network(phaseAuthz)...)
	if authorized {
		out = append(out, look.rbacTCP...)
	}
	out = append(out, wasm.network(phaseStats)...)
	out = append(out, wasm.network(phaseUnspecified)...)
	return append(out, look.TCPStats...)
}

// NetworkExtensions are the WasmPlugins of type NETWORK of a listener, in
// phase order: what stands before a connection manager.
func (b *Builder) NetworkExtensions(p *mesh.Proxy, class Class, port int) []*listenerv3.Filter {
	wasm := b.extensionsFor(p, class, port, true, nil)
	var out []*listenerv3.Filter
	for _, phase := range []extensionPhase{phaseAuthn, phaseAuthz, phaseStats, phaseUnspecified} {
		out = append(out, wasm.network(phase)...)
	}
	return out
}
