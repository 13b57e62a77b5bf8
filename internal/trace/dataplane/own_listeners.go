package dataplane

import (
	"slices"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// ownListeners returns the listeners whose addresses a proxy needs for itself: those of its bootstrap, and those that receive
// captured connections. loaded has the listeners of one direction.
func (n *Network) ownListeners(proxy *mesh.Proxy, loaded []*listenerv3.Listener) (own []*listenerv3.Listener) {
	for _, port := range proxy.OwnPorts() {
		socket := &corev3.SocketAddress{Address: wildcardOf(proxy), PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(port)}}
		address := &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: socket}}
		own = append(own, &listenerv3.Listener{Name: "of the bootstrap", Address: address})
	}
	usesInboundPort := false
	for _, l := range loaded {
		if isVirtual(l) {
			own = append(own, l)
		} else if l.GetAddress().GetSocketAddress().GetPortValue() == uint32(proxy.View.Config.GetProxyInboundListenPort()) {
			usesInboundPort = true
		}
	}
	if usesInboundPort && proxy.Kind == mesh.SidecarProxy { // building the other direction is expensive
		_, inbound := n.configs.source(proxy, true)
		isOther := func(l *listenerv3.Listener) bool { return !isVirtual(l) }
		own = append(own, slices.DeleteFunc(messages[*listenerv3.Listener](inbound().LDS), isOther)...)
	}
	return own
}

func isVirtual(l *listenerv3.Listener) bool {
	return l.GetName() == "virtualOutbound" || l.GetName() == "virtualInbound"
}

func wildcardOf(proxy *mesh.Proxy) string {
	if proxy.IPv4 {
		return mesh.UnspecifiedIPv4
	}
	return "::"
}

// usesOwnPort reports whether the audit has a wildcard listener on a port that a proxy needs for itself.
func (n *Network) usesOwnPort(proxy *mesh.Proxy) bool {
	audit, group := n.AuditedGroup(proxy)
	if group == nil {
		return false
	}
	listeners := audit.ScopeByID(group.Scope).Resources.LDS
	ports := append(proxy.OwnPorts(), int(proxy.View.Config.GetProxyListenPort()), int(proxy.View.Config.GetProxyInboundListenPort()))
	return slices.ContainsFunc(ports, func(port int) bool {
		return xdslist.Find(listeners, wildcardOf(proxy)+"_"+strconv.Itoa(port)) != nil
	})
}
