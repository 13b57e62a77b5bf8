package listener

import (
	"slices"
	"strconv"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	inputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// chainMatcher collects how a waypoint selects a filter chain: by destination address, then by port, and then by the
// detected protocol (WP-11). A tunnel from another network names a host and port instead (AMC-10).
type chainMatcher struct {
	view      *mesh.View
	addresses []*xdsmatcherv3.IPMatcher_IPRangeMatcher
	hosts     map[string]*xdsmatcherv3.Matcher_OnMatch
	protocols map[int]mesh.Protocol // by port: HTTP, TCP, or Unsupported if the protocol must be detected
	anyPort   bool                  // workloads use the waypoint, so every port needs protocol detection
}

// portChains names the filter chains of a port. A port without a declared protocol has both.
type portChains struct {
	mesh.Port
	tcp, http string
	// At an east-west gateway, waypoint is the chain that leads to the service's waypoint, if it has one.
	waypoint           string
	ingressUseWaypoint bool
}

func newChainMatcher(view *mesh.View) chainMatcher {
	return chainMatcher{view: view, hosts: map[string]*xdsmatcherv3.Matcher_OnMatch{}, protocols: map[int]mesh.Protocol{}}
}

func (m *chainMatcher) addService(host string, addresses []string, ports []portChains) {
	byPort := map[string]*xdsmatcherv3.Matcher_OnMatch{}
	for _, port := range ports {
		byPort[strconv.Itoa(port.Number)] = m.selectChain(port)
		if m.view.SharesGlobalServices() && len(addresses) > 0 {
			m.hosts[host+":"+strconv.Itoa(port.Number)] = m.selectChain(port)
		}
		class := mesh.TCP
		if port.http != "" {
			class = mesh.HTTP
		}
		if known, shared := m.protocols[port.Number]; port.tcp != "" && port.http != "" || shared && known != class {
			class = mesh.Unsupported
		}
		m.protocols[port.Number] = class
	}
	switch then := matchExactly(extension("port", &inputsv3.DestinationPortInput{}), byPort, nil); {
	case len(ports) == 0:
	case len(addresses) == 0 && !m.view.Behaviours.HBONE.SkipUnaddressed: // as for a headless Service on IPv6 (istio/istio#60310)
		m.addresses = append(m.addresses, &xdsmatcherv3.IPMatcher_IPRangeMatcher{OnMatch: then})
	default:
		m.addAddresses(envoy.SortedSet(slices.Clone(addresses)), then)
	}
}

func (m *chainMatcher) addWorkloads(workloads []mesh.WaypointWorkload, chains portChains) {
	var addresses []string
	for _, workload := range workloads {
		for _, ip := range workload.Addresses {
			addresses = append(addresses, ip.String())
		}
	}
	m.anyPort = len(workloads) > 0
	m.addAddresses(addresses, m.selectChain(chains))
}

func (m *chainMatcher) addAddresses(addresses []string, then *xdsmatcherv3.Matcher_OnMatch) {
	entry := &xdsmatcherv3.IPMatcher_IPRangeMatcher{OnMatch: then}
	for _, address := range addresses {
		if prefix, ok := envoy.ParsePrefix(address); ok {
			cidr := envoy.CidrRange(prefix)
			entry.Ranges = append(entry.Ranges, &xdscorev3.CidrRange{AddressPrefix: cidr.AddressPrefix, PrefixLen: cidr.PrefixLen})
		}
	}
	if len(entry.Ranges) > 0 {
		m.addresses = append(m.addresses, entry)
	}
}

func (m *chainMatcher) selectChain(port portChains) *xdsmatcherv3.Matcher_OnMatch {
	if port.waypoint != "" {
		return selectBySource(port)
	}
	if port.tcp == "" || port.http == "" {
		return chainAction(port.tcp + port.http)
	}
	byALPN := map[string]*xdsmatcherv3.Matcher_OnMatch{}
	for _, alpn := range plainHTTPALPNs(m.view.Flags.HTTP10) {
		byALPN["'"+alpn+"'"] = chainAction(port.http)
	}
	return matchExactly(extension("application-protocol", &inputsv3.ApplicationProtocolInput{}), byALPN, chainAction(port.tcp))
}

func (m *chainMatcher) message() *xdsmatcherv3.Matcher {
	ranges := extension("ip", &xdsmatcherv3.IPMatcher{RangeMatchers: m.addresses})
	byAddress := &xdsmatcherv3.Matcher{MatcherType: &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: &xdsmatcherv3.Matcher_MatcherTree{
		Input:    extension("ip", &inputsv3.DestinationIPInput{}),
		TreeType: &xdsmatcherv3.Matcher_MatcherTree_CustomMatch{CustomMatch: ranges},
	}}}
	if len(m.hosts) == 0 {
		return byAddress
	}
	otherwise := &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Matcher{Matcher: byAddress}}
	authority := extension("authority-filter-state", &inputsv3.FilterStateInput{Key: envoy.AuthorityState})
	return matchExactly(authority, m.hosts, otherwise).GetMatcher()
}

// inspectors returns the HTTP and TLS inspectors. They are disabled by port, so one service that needs an inspector
// enables it for all services with the same port number.
func (m *chainMatcher) inspectors(services []*scope.Service) []*listenerv3.ListenerFilter {
	http, tls := map[int]bool{}, map[int]bool{}
	for port, protocol := range m.protocols {
		http[port] = m.anyPort || protocol.IsAuto()
	}
	for _, svc := range services {
		for _, port := range svc.Ports {
			tls[port.Number] = tls[port.Number] || port.Protocol.IsTLS()
		}
	}
	_, declared := splitPorts(http)
	out := []*listenerv3.ListenerFilter{disabledFor(envoy.HTTPInspector, portsPredicate(declared))}
	on, off := splitPorts(tls)
	if forTLS := m.view.Behaviours.HBONE.InspectorForTLSPorts; forTLS && len(on) > 0 || !forTLS && len(off) > 0 {
		out = append(out, disabledFor(envoy.TLSInspector, portsPredicate(off)))
	}
	return out
}

func extension(name string, config proto.Message) *xdscorev3.TypedExtensionConfig {
	return &xdscorev3.TypedExtensionConfig{Name: name, TypedConfig: envoy.ToAny(config)}
}

func chainAction(name string) *xdsmatcherv3.Matcher_OnMatch {
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: extension(name, wrapperspb.String(name))}}
}

func matchExactly(input *xdscorev3.TypedExtensionConfig, cases map[string]*xdsmatcherv3.Matcher_OnMatch,
	otherwise *xdsmatcherv3.Matcher_OnMatch,
) *xdsmatcherv3.Matcher_OnMatch {
	tree := &xdsmatcherv3.Matcher_MatcherTree{Input: input, TreeType: &xdsmatcherv3.Matcher_MatcherTree_ExactMatchMap{
		ExactMatchMap: &xdsmatcherv3.Matcher_MatcherTree_MatchMap{Map: cases},
	}}
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Matcher{
		Matcher: &xdsmatcherv3.Matcher{MatcherType: &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: tree}, OnNoMatch: otherwise},
	}}
}
