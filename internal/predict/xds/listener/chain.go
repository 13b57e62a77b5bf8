package listener

import (
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	unixPrefix = "unix://"
	rawBuffer  = "raw_buffer"
)

// chain is a filter chain of an outbound listener before it is built.
type chain struct {
	sni, cidrs, alpn []string
	transport        string // "raw_buffer", "tls", "": any
	// from is the VirtualService or Sidecar that the chain names in its metadata; nil: none.
	from *snapshot.Meta
	// http is set for a connection manager, filters for what is routed as bytes.
	http    *httpChain
	filters func(*outboundBuilder) []*listenerv3.Filter
	// key tells the filters apart from those of other chains that are matched
	// alike; empty: they depend on the scope.
	key string
	// dynamicSNI says that filters look up the server name.
	dynamicSNI bool
	service    *mesh.Service // to which it leads; nil: a VirtualService decides
	origin     envoy.Origin

	// These are set on first use, when the chain is complete.
	cachedMatchKey string
	cachedDigest   uint64
}

// httpChain is what differs between the connection managers of outbound listeners.
type httpChain struct {
	rds      string
	protocol mesh.Protocol
	service  *mesh.Service // a DYNAMIC_DNS wildcard; nil: none
	proxy    bool          // the HTTP proxy port
}

// matchesAll reports that every connection matches (Istio listener.go isMatchAll).
func (c *chain) matchesAll() bool {
	return (len(c.sni) == 0 || slices.Contains(c.sni, "*")) && len(c.alpn) == 0 && c.transport == "" && len(c.cidrs) == 0
}

// endsLike reports that connections end alike whichever of two chains of one key takes them: one
// VirtualService leads them, or both go where they were called, or to the same endpoints.
func (c *chain) endsLike(other *chain) bool {
	if c.service == nil || other.service == nil {
		return !c.origin.By.IsZero() && c.origin.By == other.origin.By
	}
	if c.service.Resolution == mesh.Passthrough {
		return other.service.Resolution == mesh.Passthrough
	}
	if c.service.Entry == nil || other.service.Entry == nil || len(c.service.Entry.Spec.GetEndpoints()) == 0 {
		return false
	}
	same := func(a, b *networking.WorkloadEntry) bool { return proto.Equal(a, b) }
	return slices.EqualFunc(c.service.Entry.Spec.GetEndpoints(), other.service.Entry.Spec.GetEndpoints(), same)
}

// match is the chain's match; nil: everything.
func (c *chain) match() *listenerv3.FilterChainMatch {
	if c.matchesAll() {
		return nil
	}
	m := &listenerv3.FilterChainMatch{ApplicationProtocols: c.alpn, TransportProtocol: c.transport}
	if !slices.Contains(c.sni, "*") {
		m.ServerNames = slices.Sorted(slices.Values(c.sni))
	}
	for _, cidr := range slices.Sorted(slices.Values(c.cidrs)) {
		if prefix, ok := envoy.ParsePrefix(cidr); ok && prefix.Addr().String() != mesh.UnspecifiedIPv4 {
			m.PrefixRanges = append(m.PrefixRanges, envoy.CidrRange(prefix))
		}
	}
	return m
}

// matchKey tells what connections the chain matches: Envoy could not tell two
// chains of one key apart (LDS-9; Istio listener.go conflictsWith).
func (c *chain) matchKey() string {
	if c.cachedMatchKey != "" {
		return c.cachedMatchKey
	}
	key := strconv.AppendQuote(nil, c.transport)
	for _, list := range [][]string{c.alpn, distinctNames(c.sni), distinctNets(c.cidrs)} {
		key = append(key, ';')
		for _, s := range list {
			key = strconv.AppendQuote(key, s)
		}
	}
	c.cachedMatchKey = string(key)
	return c.cachedMatchKey
}

func distinctNames(names []string) []string {
	if len(names) == 1 && names[0] != "*" {
		return names
	}
	out := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == "*" })
	slices.Sort(out)
	return slices.Compact(out)
}

func distinctNets(cidrs []string) []string {
	var out []string
	for _, c := range cidrs {
		if prefix, ok := envoy.ParsePrefix(c); ok && prefix.Addr().String() != mesh.UnspecifiedIPv4 {
			out = append(out, prefix.Masked().String())
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// listenerName is a listener's name (LDS-2).
func listenerName(bind string, port int) string { return bind + "_" + strconv.Itoa(port) }

// buildAddress is a socket address, or a unix socket where there is no port.
func buildAddress(bind string, port int) *corev3.Address {
	if port == 0 {
		return &corev3.Address{Address: &corev3.Address_Pipe{Pipe: &corev3.Pipe{Path: strings.TrimPrefix(bind, unixPrefix)}}}
	}
	return &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
		Address:       bind,
		PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(port)},
	}}}
}

func additionalAddresses(binds []string, port int) []*listenerv3.AdditionalAddress {
	var out []*listenerv3.AdditionalAddress
	for _, bind := range binds {
		if bind != "" {
			out = append(out, &listenerv3.AdditionalAddress{Address: buildAddress(bind, port)})
		}
	}
	return out
}

// canBind reports that a listener may take a port: not one of the proxy's own
// on the wildcard, nor a privileged one of an unprivileged pod (LDS-3; Istio
// pilot/pkg/model/context.go CanBindToPort). virtual also keeps the ports of
// the virtual listeners free.
func (b *Builder) canBind(p *mesh.Proxy, bindToPort bool, bind string, port int, protocol mesh.Protocol, virtual bool) bool {
	if bindToPort && port > 0 && port < 1024 && p.Metadata.Unprivileged {
		return false
	}
	if bind != "" && bind != p.Wildcards()[0] || bind == "" && !protocol.IsHTTP() {
		return true
	}
	if virtual && (port == int(b.View.Config.GetProxyListenPort()) || port == int(b.View.Config.GetProxyInboundListenPort())) {
		return false
	}
	return !slices.Contains(p.OwnPorts(), port)
}
