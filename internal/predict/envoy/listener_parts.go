package envoy

import (
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy/chainparts"
)

// Origin says what a filter chain is sent for.
type Origin struct {
	By      result.Ref // the object that decided the chain; zero: the service itself
	Service string     // host name; empty: none or several
}

// ListenerParts takes a listener apart: one part for each filter chain, the
// default one included, with the origin of each.
func (on Digests) ListenerParts(l *listenerv3.Listener, origins map[*listenerv3.FilterChain]Origin) []result.Part {
	parts, chains := ListenerChains(l, origins)
	for i, fc := range chains {
		if on {
			content, operations, failures := on.ChainDetails(fc, ConnectionManagers(fc))
			parts[i].Digest, parts[i].Fails = on.Join([]result.Digest{content}, operations...), failures
		}
	}
	return parts
}

// ListenerChains are the parts, and the chains that they are of.
func ListenerChains(l *listenerv3.Listener, origins map[*listenerv3.FilterChain]Origin) (parts []result.Part, chains []*listenerv3.FilterChain) {
	return ListenerChainsFunc(l, origins, ChainTargets)
}

// ListenerChainsFunc is like ListenerChains, but calls targets instead of ChainTargets, so that the caller can cache them.
func ListenerChainsFunc(
	l *listenerv3.Listener, origins map[*listenerv3.FilterChain]Origin, targets func(*listenerv3.FilterChain) []string,
) (parts []result.Part, chains []*listenerv3.FilterChain) {
	summarize := func(fc *listenerv3.FilterChain) chainparts.Summary[Origin] {
		return chainparts.Summary[Origin]{Chain: fc, Match: new(PartMatch(l, fc)), Targets: targets(fc), Details: origins[fc]}
	}
	for _, summary := range chainparts.Sorted(l, summarize) {
		parts = append(parts, result.Part{
			Match: summary.Match, To: summary.Targets, By: summary.Details.By, Service: summary.Details.Service,
			Bytes: int64(proto.Size(summary.Chain)),
		})
		chains = append(chains, summary.Chain)
	}
	return parts, chains
}

// ChainTargets returns the sorted names of the clusters and routes that a filter chain leads to.
func ChainTargets(fc *listenerv3.FilterChain) []string {
	return DecodedChainTargets(fc, ConnectionManagers(fc))
}

// DecodedChainTargets is like ChainTargets, for a caller that already has the result of ConnectionManagers.
func DecodedChainTargets(fc *listenerv3.FilterChain, managers []*hcmv3.HttpConnectionManager) []string {
	var to []string
	for i, f := range fc.Filters {
		to = append(to, filterTargets(f.GetTypedConfig(), managers[i])...)
	}
	slices.Sort(to)
	return slices.Compact(to)
}

func filterTargets(config *anypb.Any, manager *hcmv3.HttpConnectionManager) []string {
	if config == nil {
		return nil
	}
	if t := (&tcpproxyv3.TcpProxy{}); config.MessageIs(t) && config.UnmarshalTo(t) == nil {
		if name := t.GetCluster(); name != "" {
			return []string{"cluster " + name}
		}
		var to []string
		for _, c := range t.GetWeightedClusters().GetClusters() {
			to = append(to, "cluster "+c.Name)
		}
		return to
	}
	if rds := manager.GetRds(); rds != nil {
		return []string{"rds " + rds.RouteConfigName}
	}
	if routes := manager.GetRouteConfig(); routes != nil {
		return []string{"inline-route -> " + strings.Join(inlineTargets(routes), ",")}
	}
	return nil
}

// inlineTargets is the set of what all virtual hosts lead to.
func inlineTargets(routes *routev3.RouteConfiguration) []string {
	var to []string
	for _, p := range Digests(false).RouteParts(routes) {
		to = append(to, p.To...)
	}
	slices.Sort(to)
	return slices.Compact(to)
}

// RouteNames are the route configurations that a listener refers to, sorted.
func RouteNames(parts []result.Part) []string {
	var names []string
	for _, p := range parts {
		for _, to := range p.To {
			if name, ok := strings.CutPrefix(to, "rds "); ok {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ChainMatch writes a match in words: "sni:HOST", "dst:NET:PORT", "app:PROTOCOL" …; ""
// matches everything.
func ChainMatch(m *listenerv3.FilterChainMatch) string {
	if m == nil {
		return ""
	}
	var words []string
	add := func(word string, values []string) {
		values = slices.Clone(values)
		slices.Sort(values)
		if values = slices.Compact(values); len(values) > 0 {
			words = append(words, word+":"+strings.Join(values, ","))
		}
	}
	add("sni", m.ServerNames)
	if dst := chainDestination(m); dst != "" {
		words = append(words, dst)
	}
	switch m.SourceType {
	case listenerv3.FilterChainMatch_EXTERNAL:
		words = append(words, "srctype:external")
	case listenerv3.FilterChainMatch_SAME_IP_OR_LOOPBACK:
		words = append(words, "srctype:same_ip_or_loopback")
	}
	add("directsrc", cidrWords(m.DirectSourcePrefixRanges))
	add("src", cidrWords(m.SourcePrefixRanges))
	var ports []string
	for _, p := range m.SourcePorts {
		ports = append(ports, strconv.FormatUint(uint64(p), 10))
	}
	add("srcport", ports)
	add("app", m.ApplicationProtocols)
	if m.TransportProtocol != "" {
		words = append(words, "transport:"+m.TransportProtocol)
	}
	return strings.Join(words, " ")
}

func chainDestination(m *listenerv3.FilterChainMatch) string {
	ranges := cidrWords(m.PrefixRanges)
	slices.Sort(ranges)
	nets := strings.Join(slices.Compact(ranges), ",")
	switch {
	case m.DestinationPort == nil && nets == "":
		return ""
	case m.DestinationPort == nil:
		return "dst:" + nets
	case nets == "":
		nets = "*"
	}
	return "dst:" + nets + ":" + strconv.FormatUint(uint64(m.DestinationPort.Value), 10)
}

func cidrWords(ranges []*corev3.CidrRange) []string {
	var words []string
	for _, r := range ranges {
		words = append(words, r.AddressPrefix+"/"+strconv.FormatUint(uint64(r.PrefixLen.GetValue()), 10))
	}
	return words
}

// ExtensionNames are the names of the filters whose config a listener
// leaves to ECDS, sorted.
func ExtensionNames(l *listenerv3.Listener) []string {
	var out []string
	for _, fc := range append(slices.Clip(l.GetFilterChains()), l.GetDefaultFilterChain()) {
		for _, f := range fc.GetFilters() {
			if f.GetConfigDiscovery() != nil {
				out = append(out, f.GetName())
			}
			manager := &hcmv3.HttpConnectionManager{}
			if config := f.GetTypedConfig(); !config.MessageIs(manager) || config.UnmarshalTo(manager) != nil {
				continue
			}
			for _, h := range manager.GetHttpFilters() {
				if h.GetConfigDiscovery() != nil {
					out = append(out, h.GetName())
				}
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
