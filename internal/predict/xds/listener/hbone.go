package listener

import (
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
)

func internalListener(name string, chains ...*listenerv3.FilterChain) *listenerv3.Listener {
	return &listenerv3.Listener{
		Name: name, FilterChains: chains, ListenerFilters: []*listenerv3.ListenerFilter{envoy.OriginalDst},
		ListenerSpecifier: &listenerv3.Listener_InternalListener{InternalListener: &listenerv3.Listener_InternalListenerConfig{}},
	}
}

// originatingListener builds connect_originate, or its inner or outer variant.
func (b *Builder) originatingListener(p *mesh.Proxy, class filter.Class, name string) *listenerv3.Listener {
	l := internalListener(name, &listenerv3.FilterChain{Filters: b.filters.OriginateTunnel(p, class, name)})
	l.UseOriginalDst, l.AccessLog = wrapperspb.Bool(false), b.filters.Lookups(p, class).ListenerLog
	if name == envoy.InnerConnectOriginate {
		l.ListenerFilters = nil
	}
	return l
}

// connectOriginate returns the listener through which a sidecar or gateway opens tunnels. EnvoyFilters do not patch it (AMB-10).
func (b *Builder) connectOriginate(p *mesh.Proxy, class filter.Class) *result.Resource {
	because := b.Rec.Included(result.Reason{Rule: "AMB-10", Text: "ambient mode is enabled, so the proxy can open HBONE tunnels"})
	return b.resourceOf(b.originatingListener(p, class, envoy.ConnectOriginate), nil, []result.ReasonID{because})
}

// connectTerminate returns the listener that accepts tunnels, or nil if an EnvoyFilter removes it.
func (in *inboundBuilder) connectTerminate(because result.ReasonID) *result.Resource {
	socket := tlsSocketOf(&tlsv3.DownstreamTlsContext{
		CommonTlsContext: cluster.TunnelTLS(in.p), RequireClientCertificate: wrapperspb.Bool(true),
	})
	socket.Name = "tls"
	binds := in.p.Wildcards()
	l := &listenerv3.Listener{
		Name: envoy.ConnectTerminate, ConnectionBalanceConfig: exactBalance(),
		Address: buildAddress(binds[0], mesh.HBONEPort), AdditionalAddresses: additionalAddresses(binds[1:], mesh.HBONEPort),
		FilterChains: []*listenerv3.FilterChain{
			{Name: "default", TransportSocket: socket, Filters: []*listenerv3.Filter{in.filters.TerminateTunnel(in.p)}},
		},
	}
	if in.View.Behaviours.HBONE.TerminationLogs {
		l.AccessLog = in.filters.Lookups(in.p, filter.Inbound).ListenerLog
	}
	r := in.resource(l, nil, append([]result.ReasonID{because}, in.filters.TunnelReasons(in.p)...))
	if r != nil {
		r.Address = boundTo(binds, mesh.HBONEPort)
	}
	return r
}

// tunnelListeners returns the listeners with which a sidecar accepts HBONE. main_internal repeats the plaintext chains of
// virtualInbound (AMB-13; Istio pilot/pkg/networking/core/listener_inbound.go).
func (in *inboundBuilder) tunnelListeners() []*result.Resource {
	if !in.p.AcceptsHBONE() {
		return nil
	}
	enabled := in.Rec.Included(result.Reason{Rule: "AMB-13", Text: "the sidecar accepts HBONE tunnels (ISTIO_META_ENABLE_HBONE)"})
	tunneled := *in
	tunneled.tunnel = in.filters.TunnelLookups(in.p)
	chains := &inboundChains{}
	for _, port := range append(slices.Clip(in.ports), passthroughPort(0)) {
		chains.add(tunneled.chainsOf(port, inboundMatches(port.port.Protocol, mesh.MTLSDisable, in.View.Flags.HTTP10), nil))
	}
	for _, fc := range chains.list {
		fc.FilterChainMatch.TransportProtocol = ""
		for _, ip := range in.p.IPs {
			if prefix, ok := envoy.ParsePrefix(ip); ok {
				fc.FilterChainMatch.PrefixRanges = append(fc.FilterChainMatch.PrefixRanges, envoy.CidrRange(prefix))
			}
		}
	}
	l := in.mainInternal(chains, inspectors(chains.list))
	l.ContinueOnListenerFiltersTimeout = true
	return []*result.Resource{in.connectTerminate(enabled), tunneled.resource(l, chains.origins, in.portReasons(enabled))}
}

func (in *inboundBuilder) mainInternal(chains *inboundChains, inspectors []*listenerv3.ListenerFilter) *listenerv3.Listener {
	l := internalListener(envoy.MainInternal, chains.list...)
	l.TrafficDirection, l.AccessLog = corev3.TrafficDirection_INBOUND, in.filters.Lookups(in.p, filter.Inbound).ListenerLog
	l.ListenerFilters = append(l.ListenerFilters, inspectors...)
	return l
}

// withoutPodAddresses copies a sidecar's main_internal so that it is valid for every replica. Replicas share the digests
// and the retained message.
func withoutPodAddresses(l *listenerv3.Listener, origins chainOrigins) (*listenerv3.Listener, chainOrigins) {
	out, copied := proto.CloneOf(l), chainOrigins{}
	for i, fc := range out.FilterChains {
		copied[fc] = origins[l.FilterChains[i]]
		if fc.FilterChainMatch != nil {
			fc.FilterChainMatch.PrefixRanges = nil
		}
	}
	return out, copied
}
