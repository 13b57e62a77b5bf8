package listener

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// inboundPort is what the filter chains of one port of a workload are made from.
type inboundPort struct {
	cluster     string
	port        mesh.Port // of the service or ingress listener; number 0: passthrough
	target      int       // the port that the workload listens on; 0: any
	bind        []string
	toPort      bool // a listener of its own
	passthrough bool
	service     *mesh.Service // that a service port belongs to
	host        string        // service host, or "<sidecar>.<namespace>"
	tls         *networking.ServerTLSSettings
	sidecar     *snapshot.Meta // of an ingress listener
	origin      envoy.Origin
	because     result.ReasonID
}

// inboundBuilder makes the inbound listeners of one proxy.
type inboundBuilder struct {
	*Builder
	s       *scope.Scope
	p       *mesh.Proxy
	mtls    mesh.WorkloadMTLS
	ports   []*inboundPort
	patches *patch.Set
	tunnel  *filter.Lookups       // set while building chains for the inside of HBONE tunnels
	inline  []result.Contribution // to the routes in the listener that is being built
}

// Inbound are virtualInbound and the listeners of Sidecar ingress that
// bind to a port (IN-4..6; Istio
// pilot/pkg/networking/core/listener_inbound.go).
func (b *Builder) Inbound(s *scope.Scope, p *mesh.Proxy) []*result.Resource {
	if b.View.Config.GetProxyListenPort() <= 0 {
		return nil
	}
	in := &inboundBuilder{Builder: b, s: s, p: p, mtls: b.View.WorkloadMTLS(p.Namespace, p.Labels), patches: b.patcher.For(p)}
	in.ports = in.inboundPorts()
	if in.ExclusionsOnly && !in.patches.RemovesFromListeners() {
		return nil
	}
	if virtual, ok := in.sharedVirtual(); ok {
		return sortedListeners(append(in.tunnelListeners(), virtual))
	}
	var out []*result.Resource
	for _, port := range in.ports {
		if port.toPort {
			chains := in.chains(port)
			l := in.listener(listenerName(port.bind[0], port.target), port.bind, port.target, true, chains)
			out = append(out, in.resource(l, chains.origins, append([]result.ReasonID{port.because}, in.filters.PolicyReasons(in.p, filter.Inbound)...)))
		}
	}
	if p.Metadata.Interception != "NONE" {
		l, origins, _ := in.virtual()
		virtual := in.resource(l, origins, in.reasons())
		in.bind(virtual)
		out = append(out, virtual)
	}
	return sortedListeners(slices.Concat(out, in.tunnelListeners(), in.added(networking.EnvoyFilter_SIDECAR_INBOUND)))
}

// added returns the listeners that EnvoyFilters add in a context.
func (in *inboundBuilder) added(context networking.EnvoyFilter_PatchContext) (out []*result.Resource) {
	for _, a := range in.patcher.AddedListeners(in.patches, context) {
		out = append(out, in.resourceOf(a.Listener, a.Origins(), []result.ReasonID{in.Rec.Included(a.Reason())}))
	}
	return out
}

// sortedListeners sorts by name and omits the listeners that EnvoyFilters removed.
func sortedListeners(out []*result.Resource) []*result.Resource {
	out = slices.DeleteFunc(out, func(r *result.Resource) bool { return r == nil })
	slices.SortStableFunc(out, func(x, y *result.Resource) int { return cmp.Compare(x.Name, y.Name) })
	return out
}

// virtual makes virtualInbound; ports has the index of the port that a chain is
// for, nothing for those that take what no port does.
func (in *inboundBuilder) virtual() (l *listenerv3.Listener, origins map[*listenerv3.FilterChain]envoy.Origin, ports map[*listenerv3.FilterChain]int) {
	all := in.passthroughChains()
	ports = map[*listenerv3.FilterChain]int{}
	for i, port := range in.ports {
		if port.toPort {
			continue
		}
		chains := in.chains(port)
		for _, fc := range chains.list {
			ports[fc] = i
		}
		all.add(chains)
	}
	number := int(in.View.Config.GetProxyInboundListenPort())
	return in.listener(envoy.VirtualInbound, in.p.Wildcards(), number, false, all), all.origins, ports
}

// bind tells the address of virtualInbound; nil: a patch removes it.
func (in *inboundBuilder) bind(virtual *result.Resource) {
	if virtual != nil {
		virtual.Address = boundTo(in.p.Wildcards(), int(in.View.Config.GetProxyInboundListenPort()))
	}
}

func (in *inboundBuilder) reasons() []result.ReasonID {
	return in.portReasons(in.Rec.Included(result.Reason{Rule: "IN-6", Text: "this listener receives the pod's inbound traffic"}))
}

// portReasons are a listener's own reason, followed by those of its ports and policies.
func (in *inboundBuilder) portReasons(own result.ReasonID) []result.ReasonID {
	ids := []result.ReasonID{own}
	for _, port := range in.ports {
		if !port.toPort && !slices.Contains(ids, port.because) {
			ids = append(ids, port.because)
		}
	}
	return append(ids, in.filters.PolicyReasons(in.p, filter.Inbound)...)
}

// resource patches a listener; nil: a patch removes it.
func (in *inboundBuilder) resource(l *listenerv3.Listener, origins map[*listenerv3.FilterChain]envoy.Origin, because []result.ReasonID) *result.Resource {
	inline := in.inline
	in.inline = nil
	l, origins = in.patcher.Listener(l, origins, in.patches, networking.EnvoyFilter_SIDECAR_INBOUND)
	because = append(because, in.patcher.AppliedReasons()...)
	if l == nil {
		return nil
	}
	r := in.resourceOf(l, origins, because)
	if in.p.Kind != mesh.WaypointProxy { // only a waypoint has different policies for each service
		origins = nil
	}
	r.Contributions = slices.Concat(r.Contributions, inline, in.filters.Contributions(in.p, l, origins))
	return r
}

// inboundPorts are the ports that have chains, by target port: those of the
// Sidecar's ingress, else those of services (IN-1, IN-2).
func (in *inboundBuilder) inboundPorts() []*inboundPort {
	var ingress []*networking.IstioIngressListener
	if in.s.Sidecar != nil {
		ingress = in.s.Sidecar.Spec.GetIngress()
	}
	byTarget := map[int]*inboundPort{}
	merge := in.View.Flags.SidecarInboundMerge
	if len(ingress) == 0 && in.p.Metadata.Interception != "NONE" || len(ingress) > 0 && merge {
		in.servicePorts(byTarget, ingress)
	}
	for i, listener := range ingress {
		in.ingressPort(byTarget, i, listener)
	}
	var out []*inboundPort
	for _, port := range byTarget {
		out = append(out, port)
	}
	slices.SortFunc(out, func(x, y *inboundPort) int { return cmp.Compare(x.target, y.target) })
	return out
}

// servicePorts adds the service ports that lead to the workload; the first
// service on a target port decides.
func (in *inboundBuilder) servicePorts(byTarget map[int]*inboundPort, ingress []*networking.IstioIngressListener) {
	binds := in.p.Wildcards()
	toPort := in.p.Metadata.Interception == "NONE"
	for _, t := range in.p.Targets {
		if !in.canBind(in.p, toPort, binds[0], t.TargetPort, t.Port.Protocol, true) {
			in.Rec.Excluded(t.Service.Host, result.Reason{Rule: "IN-4", Object: t.Service.Ref,
				Text: "the proxy itself uses port " + strconv.Itoa(t.TargetPort)})
			continue
		}
		if slices.ContainsFunc(ingress, func(l *networking.IstioIngressListener) bool {
			return int(l.GetPort().GetNumber()) == t.TargetPort
		}) {
			continue
		}
		if first := byTarget[t.TargetPort]; first != nil {
			if first.host != t.Service.Host {
				in.Rec.Excluded(t.Service.Host, result.Reason{Rule: "IN-4", Object: t.Service.Ref,
					Text: "port " + strconv.Itoa(t.TargetPort) + " is already used by " + first.host})
			}
			continue
		}
		byTarget[t.TargetPort] = &inboundPort{
			cluster: envoy.InboundCluster(t.TargetPort), port: t.Port, target: t.TargetPort, bind: binds, toPort: toPort,
			service: t.Service, host: t.Service.Host,
			origin: envoy.Origin{By: t.Service.Ref, Service: t.Service.Host},
			because: in.Rec.Included(result.Reason{Rule: "IN-2", Object: t.Service.Ref,
				Text: "the service selects this workload"}),
		}
	}
}

// ingressPort adds an ingress listener of the Sidecar.
func (in *inboundBuilder) ingressPort(byTarget map[int]*inboundPort, i int, listener *networking.IstioIngressListener) {
	sidecar := in.s.Sidecar
	number := int(listener.GetPort().GetNumber())
	port := &inboundPort{
		cluster: envoy.InboundCluster(number),
		port:    mesh.Port{Name: listener.GetPort().GetName(), Number: number, Protocol: mesh.ParseProtocol(listener.GetPort().GetProtocol())},
		target:  number,
		host:    sidecar.Name + "." + sidecar.Namespace,
		sidecar: &sidecar.Meta,
		origin:  envoy.Origin{By: sidecar.Ref()},
	}
	switch listener.GetCaptureMode() {
	case networking.CaptureMode_DEFAULT:
		port.toPort = in.p.Metadata.Interception == "NONE"
	case networking.CaptureMode_NONE:
		port.toPort = true
	}
	field := "spec.ingress[" + strconv.Itoa(i) + "]"
	if !in.canBind(in.p, port.toPort, listener.GetBind(), number, port.port.Protocol, false) {
		in.Rec.Excluded(listenerName(listener.GetBind(), number), result.Reason{Rule: "IN-4", Object: sidecar.Ref(), Field: field,
			Text: "the proxy itself uses port " + strconv.Itoa(number) + ", or the proxy lacks permission to bind to that port"})
		return
	}
	port.bind = []string{listener.GetBind()}
	if listener.GetBind() == "" {
		port.bind = ingressBinds(in.p)
	}
	if byTarget[number] != nil {
		in.Rec.Excluded(listenerName(port.bind[0], number), result.Reason{Rule: "IN-4", Object: sidecar.Ref(), Field: field,
			Text: "port " + strconv.Itoa(number) + " is already used by " + byTarget[number].host})
		return
	}
	if listener.GetTls() != nil && in.View.Flags.TLSOnSidecarIngress {
		port.tls = listener.GetTls()
		port.port.Protocol = afterTLS(port.port.Protocol)
	}
	port.because = in.Rec.Included(result.Reason{Rule: "IN-1", Object: sidecar.Ref(), Field: field, Text: "the Sidecar declares this " +
		"ingress listener"})
	byTarget[number] = port
}

// afterTLS is the protocol inside TLS.
func afterTLS(p mesh.Protocol) mesh.Protocol {
	switch p {
	case mesh.HTTPS:
		return mesh.HTTP
	case mesh.TLS:
		return mesh.TCP
	}
	return p
}

// ingressBinds are where an ingress listener without a bind listens: the pod's
// global unicast address, else the wildcards (IN-6).
func ingressBinds(p *mesh.Proxy) []string {
	for _, ip := range p.IPs {
		if addr, err := netip.ParseAddr(ip); err == nil && addr.IsGlobalUnicast() {
			return []string{addr.String()}
		}
	}
	return p.Wildcards()
}

// listener makes an inbound listener (SIZE-18).
func (in *inboundBuilder) listener(name string, addresses []string, port int, toPort bool, chains *inboundChains) *listenerv3.Listener {
	l := &listenerv3.Listener{
		Name:                                 name,
		Address:                              buildAddress(addresses[0], port),
		TrafficDirection:                     corev3.TrafficDirection_INBOUND,
		ContinueOnListenerFiltersTimeout:     true,
		MaxConnectionsToAcceptPerSocketEvent: in.maxConnections(),
		AccessLog:                            in.filters.Lookups(in.p, filter.Inbound).ListenerLog,
		FilterChains:                         chains.list,
		ListenerFiltersTimeout:               in.View.Config.GetProtocolDetectionTimeout(),
	}
	if in.View.Flags.DualStack && len(addresses) > 1 {
		l.AdditionalAddresses = additionalAddresses(addresses[1:], port)
	}
	if in.p.Metadata.IsTrue("INBOUND_LISTENER_EXACT_BALANCE") {
		l.ConnectionBalanceConfig = exactBalance()
	}
	transparent := !toPort && in.p.Metadata.Interception == "TPROXY"
	if transparent {
		l.Transparent = wrapperspb.Bool(true)
	}
	if !toPort {
		l.ListenerFilters = append(l.ListenerFilters, envoy.OriginalDst)
	}
	if transparent {
		l.ListenerFilters = append(l.ListenerFilters, envoy.OriginalSrc)
	}
	l.ListenerFilters = append(l.ListenerFilters, inspectors(chains.list)...)
	return l
}
