package dataplane

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Pod annotations that control traffic capture (Istio tools/istio-iptables).
const (
	excludeOutboundPorts  = "traffic.sidecar.istio.io/excludeOutboundPorts"
	includeOutboundPorts  = "traffic.sidecar.istio.io/includeOutboundPorts"
	excludeOutboundRanges = "traffic.sidecar.istio.io/excludeOutboundIPRanges"
	includeOutboundRanges = "traffic.sidecar.istio.io/includeOutboundIPRanges"
	excludeInboundPorts   = "traffic.sidecar.istio.io/excludeInboundPorts"
	includeInboundPorts   = "traffic.sidecar.istio.io/includeInboundPorts"
)

const interceptionNone = "NONE"

// IsAgentPort reports whether a port serves the proxy's own health checks or metrics. These ports
// are never captured, and istiod sends no listeners for them.
func IsAgentPort(port int) bool { return port == 15020 || port == 15021 || port == 15090 }

// outboundCaptureHop decides whether a connection from an application goes to its sidecar.
type outboundCaptureHop struct{}

func (h outboundCaptureHop) forward(n *Network, f *Flow) []branch {
	if f.toOwnPod() {
		return proceed(Step{Bypassed: true}, Container, f) // it uses the loopback interface
	}
	next, flow := h.route(n, f)
	return proceed(Step{Bypassed: next != Envoy && next != Ztunnel}, next, flow)
}

func (h outboundCaptureHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	addValue(fp, f.At.HasProxy())
	next, flow := h.route(n, f)
	next.inspect(n, flow, fp)
}

func (outboundCaptureHop) route(n *Network, f *Flow) (Hop, *Flow) {
	switch {
	case f.At.Ambient && !f.Destination.Addr().IsLoopback():
		return Ztunnel, f
	case !f.At.HasProxy():
		return n.connect(*f)
	case !BypassesSidecar(f.At.proxy, f.Destination), f.Request.Source.Principal != "":
		return Envoy, f
	case f.Destination.Addr().IsLoopback() && n.Envoy(f.At, calls.Outbound).Binds(f.Destination):
		direct := *f
		direct.Via = calls.Direct
		return Envoy, &direct
	}
	return n.connect(*f)
}

// toOwnPod reports whether the host of a request resolved to the client's own address. A pod that
// only stands for other clients has no address of its own.
func (f *Flow) toOwnPod() bool {
	source := &f.Request.Source
	return f.At.Address == f.Destination.Addr() && len(f.At.IPs) > 0 && source.Namespace != "" && source.Principal == ""
}

// inboundCaptureHop decides whether a connection to a pod goes to its proxy.
type inboundCaptureHop struct{}

func (h inboundCaptureHop) forward(n *Network, f *Flow) []branch {
	next, flow := h.route(n, f)
	step := Step{Bypassed: next == Container && f.At.HasProxy() && !IsAgentPort(int(f.Destination.Port()))}
	if tunneled := f.Tunnel != nil; tunneled && n.applyStartup(&step, f.From, true) || n.applyStartup(&step, f.At, tunneled) {
		return finish(step, step.Startup.Reason)
	}
	return proceed(step, next, flow)
}

func (h inboundCaptureHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	fp.add(n.startupDigest(f.At))
	next, flow := h.route(n, f)
	next.inspect(n, flow, fp)
}

func (inboundCaptureHop) route(n *Network, f *Flow) (Hop, *Flow) {
	pod, port := f.At, f.Destination.Port()
	switch {
	case f.Tunnel != nil:
		return tunnelEnd(f), f
	case pod != nil && pod.Ambient && !pod.bypassesZtunnel():
		return ZtunnelInbound, f
	case !pod.HasProxy(), IsAgentPort(int(port)):
		return Container, f
	case pod.relays():
	case !CapturesInbound(pod.proxy.CaptureAnnotations(), port):
		return Container, f
	case pod.proxy.Metadata.Interception != interceptionNone:
		return Envoy, f
	case !n.Envoy(pod, calls.Inbound).Binds(f.Destination):
		return Container, f
	}
	direct := *f
	direct.Via = calls.Direct
	return Envoy, &direct
}

// BypassesSidecar reports whether an application's connection to an address avoids its sidecar.
func BypassesSidecar(p *mesh.Proxy, to netip.AddrPort) bool {
	return p.Kind == mesh.SidecarProxy && (ProxyUser(p) != "" || !capturesOutbound(p, p.CaptureAnnotations(), to))
}

// OnlyDefaultsExclude reports whether a sidecar would capture a connection that bypasses it, but for the mesh-wide capture settings.
func OnlyDefaultsExclude(p *mesh.Proxy, via calls.Via, to netip.AddrPort) bool {
	if len(p.View.CaptureDefaults) == 0 {
		return false
	}
	if via == calls.Outbound {
		return capturesOutbound(p, p.Pod.Annotations, to)
	}
	return CapturesInbound(p.Pod.Annotations, to.Port())
}

// ProxyUser returns the field of a pod's spec that runs the application as user or group 1337, or "".
// The iptables rules take its connections for those of the sidecar.
func ProxyUser(p *mesh.Proxy) string { return cmp.Or(p.Pod.Startup, &noStartup).ProxyUser }

// capturesOutbound follows the order of the iptables rules, in which exclusions come first.
func capturesOutbound(p *mesh.Proxy, annotations map[string]string, to netip.AddrPort) bool {
	isIgnored := func(key string) bool {
		return p.View != nil && IgnoresDefaultRanges(p.View, key, to.Addr()) && annotations[key] == p.View.CaptureDefaults[key]
	}
	isExcluded := hasAddress(annotations[excludeOutboundRanges], to.Addr()) && !isIgnored(excludeOutboundRanges)
	if to.Addr().IsLoopback() || p.Metadata.Interception == interceptionNone || isExcluded ||
		hasPort(annotations[excludeOutboundPorts], to.Port()) {
		return false
	}
	ranges, set := annotations[includeOutboundRanges]
	return !set || hasAddress(ranges, to.Addr()) || isIgnored(includeOutboundRanges) || hasPort(annotations[includeOutboundPorts], to.Port())
}

// IgnoresDefaultRanges reports whether the mesh-wide default of an annotation makes an address bypass the sidecars only because
// that address is synthesized. The real address is assumed to be captured, as in any mesh that works.
func IgnoresDefaultRanges(view *mesh.View, annotation string, address netip.Addr) bool {
	if !view.Synthesized[address] {
		return false
	}
	ranges := view.CaptureDefaults[annotation]
	switch annotation {
	case excludeOutboundRanges:
		return hasAddress(ranges, address) && !hasAddress(ranges, netip.IPv4Unspecified())
	case includeOutboundRanges:
		return !hasAddress(ranges, address) && len(serviceRangesOf(ranges)) > 0
	}
	return false
}

// CapturesInbound applies excludeInboundPorts only if all ports are included.
func CapturesInbound(annotations map[string]string, port uint16) bool {
	if ports, set := annotations[includeInboundPorts]; set && ports != "*" {
		return hasPort(ports, port)
	}
	return !hasPort(annotations[excludeInboundPorts], port)
}

// CaptureSettings returns a pod's capture settings in a comparable form. An empty string means
// that all traffic in that direction is captured.
func CaptureSettings(p *mesh.Proxy) (outbound, inbound string) {
	if p.Kind != mesh.SidecarProxy {
		return "", ""
	}
	annotations := p.CaptureAnnotations()
	join := func(keys ...string) (settings string) {
		for _, key := range keys {
			if value, set := annotations[key]; set {
				settings += key + "=" + value + " "
			}
		}
		return settings
	}
	inbound = join(excludeInboundPorts, includeInboundPorts)
	if p.Metadata.Interception == interceptionNone {
		return interceptionNone, inbound
	}
	if ProxyUser(p) != "" {
		return "user or group 1337", inbound
	}
	return join(excludeOutboundPorts, includeOutboundPorts, excludeOutboundRanges, includeOutboundRanges), inbound
}

// CaptureSamples returns an external destination for each port and range in a pod's outbound
// capture settings, and one on port 443.
func CaptureSamples(p *mesh.Proxy) []netip.AddrPort {
	const https = 443
	samples, annotations := []netip.AddrPort{netip.AddrPortFrom(ExternalAddress, https)}, p.CaptureAnnotations()
	for _, item := range splitList(annotations[excludeOutboundPorts] + "," + annotations[includeOutboundPorts]) {
		if port, err := strconv.ParseUint(item, 10, 16); err == nil {
			samples = append(samples, netip.AddrPortFrom(ExternalAddress, uint16(port)))
		}
	}
	for _, item := range splitList(annotations[excludeOutboundRanges] + "," + annotations[includeOutboundRanges]) {
		if prefix, err := netip.ParsePrefix(item); err == nil {
			samples = append(samples, netip.AddrPortFrom(prefix.Masked().Addr(), https))
		}
	}
	return samples
}

func splitList(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}

func hasPort(list string, port uint16) bool {
	return slices.ContainsFunc(splitList(list), func(item string) bool { return item == "*" || item == strconv.Itoa(int(port)) })
}

func hasAddress(list string, address netip.Addr) bool {
	return slices.ContainsFunc(splitList(list), func(item string) bool {
		prefix, err := netip.ParsePrefix(item)
		return item == "*" || err == nil && prefix.Contains(address.Unmap())
	})
}
