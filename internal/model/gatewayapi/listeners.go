package gatewayapi

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// listener is what routes can bind to: a listener of a Gateway or ListenerSet, or
// the mesh.
type listener struct {
	of       *snapshot.Meta // the Gateway or ListenerSet; nil: the mesh
	gateway  string         // "namespace/name" of the Gateway that it is made into, or "mesh"
	admits   []string       // "namespace/host"
	host     string         // as written; empty: all
	section  string
	port     gw.PortNumber
	protocol gw.ProtocolType
	kinds    []string // of routes
}

// binding is one Gateway with the listeners that it has so far.
type binding struct {
	*translation
	parent   object[*gw.GatewaySpec]
	services string // host names
	account  string // service account of its pods; empty: any
	kept     []gw.Listener
}

// listen makes a Gateway of a listener, unless it is in conflict or cannot work
// (GWA-20 to GWA-24).
func (b *binding) listen(kind string, m *snapshot.Meta, i int, l gw.Listener) {
	field := fieldOf("spec.listeners", i)
	if b.Behaviours.ListenerConflicts && slices.ContainsFunc(b.kept, func(other gw.Listener) bool { return conflict(&l, &other) }) {
		b.idle(m, field, "GWA-20", false, "listener "+string(l.Name)+" conflicts with an earlier listener on port "+number(int(l.Port)))
		return
	}
	b.kept = append(b.kept, l)
	if l.Filters != nil {
		b.idle(m, field+".filters", "GWA-22", true, "istiod does not support listener filters, so requests skip them")
	}
	if l.TLS == nil && (l.Protocol == gw.HTTPSProtocolType || l.Protocol == gw.TLSProtocolType) {
		b.idle(m, field, "GWA-21", false, "listener "+string(l.Name)+" has protocol "+string(l.Protocol)+" but no tls section")
		return
	}
	name := b.madeName(m.Name, string(l.Name))
	host := string(or(l.Hostname, "*"))
	var admits []string
	for _, namespace := range b.routeNamespaces(m.Namespace, l.AllowedRoutes) {
		admits = append(admits, namespace+"/"+host)
	}
	if len(admits) == 0 {
		admits = []string{"~/" + host}
	}
	o := owner{kind, m.Namespace, m.Name}
	b.listeners[o] = append(b.listeners[o], &listener{
		of: m, gateway: m.Namespace + "/" + name, admits: admits, host: string(or(l.Hostname, "")), section: string(l.Name),
		port: l.Port, protocol: l.Protocol, kinds: b.routeKinds(&l),
	})
	if b.Behaviours.AlphaListeners && b.needsAlpha(l.Protocol) {
		b.tellIdle(result.Idle{Object: m.Ref(), Field: field + ".protocol", Rule: "GWA-13", Fails: "no connection",
			Text: "this Istio version supports protocol " + string(l.Protocol) + " only if istiod has PILOT_ENABLE_ALPHA_GATEWAY_API=true, " +
				"so listener " + string(l.Name) + " is not opened"})
		return
	}
	tls, works := b.serverTLS(kind, m, &l)
	known := slices.Contains([]gw.ProtocolType{gw.HTTPProtocolType, gw.HTTPSProtocolType, gw.TLSProtocolType, gw.TCPProtocolType}, l.Protocol)
	if !works || !known {
		// It is a parent all the same: its routes are accepted, and have no effect.
		b.tellClosed(kind, m, field, &l, known)
		return
	}
	annotations := map[string]string{
		parentsKey: kind + "/" + m.Name + "/" + string(l.Name) + "." + m.Namespace,
		gatewayKey: "gateway", serviceKey: b.services, accountKey: b.account,
	}
	if kind == "ListenerSet" {
		annotations[parentSpaceKey] = b.parent.Namespace
	}
	b.addGateway(m, field, name, annotations, &networking.Server{
		Port:  &networking.Port{Name: "default", Number: uint32(l.Port), Protocol: string(l.Protocol)},
		Hosts: admits, Tls: tls,
	})
}

// needsAlpha reports whether istiod ignores the routes for a protocol, because it lacks the alpha flag (GWA-13).
func (t *translation) needsAlpha(p gw.ProtocolType) bool {
	return !t.Flags.Alpha && (p == gw.TCPProtocolType && !t.Behaviours.StableTCP || p == gw.TLSProtocolType && !t.Behaviours.StableTLS)
}

// conflict reports listeners that cannot both be on a port.
func conflict(a, b *gw.Listener) bool {
	if a.Port != b.Port {
		return false
	}
	sharing := func(p gw.ProtocolType) bool {
		return p == gw.HTTPProtocolType || p == gw.HTTPSProtocolType || p == gw.TLSProtocolType
	}
	if sharing(a.Protocol) && sharing(b.Protocol) {
		return or(a.Hostname, "*") == or(b.Hostname, "*")
	}
	known := func(p gw.ProtocolType) bool { return sharing(p) || p == gw.TCPProtocolType || p == gw.UDPProtocolType }
	return a.Protocol == b.Protocol || known(a.Protocol) && known(b.Protocol)
}

// routeNamespaces are those whose routes a listener takes; "*": all.
func (b *binding) routeNamespaces(own string, allowed *gw.AllowedRoutes) []string {
	if allowed == nil || allowed.Namespaces == nil {
		return []string{own}
	}
	switch n := allowed.Namespaces; or(n.From, gw.NamespacesFromSame) {
	case gw.NamespacesFromSame:
		return []string{own}
	case gw.NamespacesFromAll:
		return []string{"*"}
	default:
		if n.Selector == nil {
			return []string{"*"}
		}
		return b.selected(n.Selector)
	}
}

// routeKinds are the kinds of routes that a listener takes (GWA-33).
func (b *binding) routeKinds(l *gw.Listener) []string {
	var kinds []string
	switch l.Protocol {
	case gw.HTTPProtocolType, gw.HTTPSProtocolType:
		kinds = []string{httpRoute, grpcRoute}
	case gw.TCPProtocolType:
		kinds = []string{tcpRoute}
	case gw.TLSProtocolType:
		terminates := l.TLS == nil || or(l.TLS.Mode, gw.TLSModeTerminate) == gw.TLSModeTerminate
		if !terminates || b.Behaviours.TerminatedTLSRoute {
			kinds = append(kinds, tlsRoute)
		}
		if terminates {
			kinds = append(kinds, tcpRoute)
		}
	}
	if l.AllowedRoutes == nil || len(l.AllowedRoutes.Kinds) == 0 {
		return kinds
	}
	return slices.DeleteFunc(kinds, func(kind string) bool {
		return !slices.ContainsFunc(l.AllowedRoutes.Kinds, func(k gw.RouteGroupKind) bool {
			return string(k.Kind) == kind && or(k.Group, gw.GroupName) == gw.GroupName
		})
	})
}
