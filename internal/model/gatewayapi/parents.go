package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The kinds of routes.
const (
	httpRoute = "HTTPRoute"
	grpcRoute = "GRPCRoute"
	tcpRoute  = "TCPRoute"
	tlsRoute  = "TLSRoute"
)

// bound is a listener that takes a route, by one of the route's references.
type bound struct {
	*listener
	ref    *gw.ParentReference
	text   string   // of the reference, by which they are sorted
	hosts  []string // of the Service or ServiceEntry that is the parent; nil: a listener is
	others []string // host names of the parent's other listeners on the port
}

func (b *bound) mesh() bool { return b.gateway == meshGateway }

// bind finds the listeners that take a route, in the order in which istiod makes
// VirtualServices for them (GWA-33).
func (t *translation) bind(kind string, m *snapshot.Meta, refs []gw.ParentReference, hostnames []gw.Hostname) []*bound {
	var out []*bound
	if len(refs) == 0 {
		t.idle(m, "spec.parentRefs", "GWA-33", false, "the route has no parent Gateway or Service")
	}
	for i := range refs {
		ref, field := &refs[i], fieldOf("spec.parentRefs", i)
		group := string(or(ref.Group, gw.GroupName))
		parent := owner{string(or(ref.Kind, "Gateway")), string(or(ref.Namespace, gw.Namespace(m.Namespace))), string(ref.Name)}
		var found []*bound
		switch {
		case (group == "" || group == "core") && parent.kind == "Service", group == "networking.istio.io" && parent.kind == "ServiceEntry":
			found = t.bindMesh(m, field, ref, parent)
		case group == gw.GroupName:
			found = t.bindListeners(kind, m, field, ref, parent, hostnames)
		}
		for _, b := range found {
			b.ref, b.text = ref, fmt.Sprintf("%s/%s/%s/%s/%d.%s", group, parent.kind, ref.Name, or(ref.SectionName, ""), or(ref.Port, 0), parent.namespace)
		}
		out = append(out, found...)
	}
	slices.SortStableFunc(out, func(a, b *bound) int {
		return cmp.Or(strings.Compare(a.gateway, b.gateway), strings.Compare(a.text, b.text))
	})
	return out
}

// bindMesh binds a route to the calls that sidecars make to a Service or ServiceEntry.
func (t *translation) bindMesh(m *snapshot.Meta, field string, ref *gw.ParentReference, parent owner) []*bound {
	hosts, ports := t.served(parent)
	switch {
	case hosts != nil && ref.Port != nil && !slices.Contains(ports, uint32(*ref.Port)):
		t.idle(m, field+".port", "GWA-44", true, parent.String()+" has no port "+number(int(*ref.Port)))
	case hosts == nil && !t.unread(parent.namespace):
		t.lacking(m, field, "GWA-44", parent, " that accepts this resource")
	}
	if hosts == nil {
		return nil
	}
	return []*bound{{listener: &listener{gateway: meshGateway}, hosts: hosts}}
}

// bindListeners binds a route to the listeners of a Gateway or ListenerSet that take it.
func (t *translation) bindListeners(kind string, m *snapshot.Meta, field string, ref *gw.ParentReference, parent owner, hostnames []gw.Hostname) (out []*bound) {
	all, hosts := t.listeners[parent], hostsOr(hostnames)
	var furthest refusal
	why := result.Idle{Object: m.Ref(), Field: field, Rule: "GWA-33"}
	for _, l := range all {
		at, refused := l.refuses(kind, m.Namespace, ref, hosts)
		if at == accepted {
			out = append(out, &bound{listener: l, others: beside(l, all)})
		} else if at > furthest {
			furthest, why.Text, why.By = at, "no listener of "+parent.String()+" accepts the route: "+refused, l.of.Ref()
			why.Field = at.field(field)
		}
	}
	switch {
	case len(out) > 0:
		t.tellRefusedHosts(kind, m, ref, hostnames, all)
	case len(all) > 0:
		t.tellIdle(why)
	default:
		t.tellNoListener(m, field, parent)
	}
	return out
}

// beside are the host names of other listeners of the same port and protocol.
func beside(l *listener, all []*listener) []string {
	var out []string
	for _, other := range all {
		if other != l && other.port == l.port && other.protocol == l.protocol && other.host != l.host {
			out = append(out, other.host)
		}
	}
	return out
}

// keeps reports whether a listener has a route's host, or leaves it to another
// that names it better (GWA-34).
func (b *bound) keeps(host string) bool {
	if b.host != "" && !hostname.IsWildcard(b.host) {
		return true
	}
	if b.host != "" && !hostname.Overlap(b.host, host) {
		return false
	}
	return !slices.ContainsFunc(b.others, func(other string) bool { return len(b.host) <= len(other) && hostname.Within(host, other) })
}

// served are the host names and ports of a Service or ServiceEntry that routes can have
// as parent; nil: there is none (GWA-44).
func (t *translation) served(parent owner) (hosts []string, ports []uint32) {
	var labels map[string]string
	if parent.kind == "Service" {
		service := t.Service(parent.namespace, parent.name)
		if service == nil {
			return nil, nil
		}
		labels, hosts = service.Labels, []string{t.fullName(parent.name, parent.namespace)}
		for i := range service.Spec.Ports {
			ports = append(ports, uint32(service.Spec.Ports[i].Port))
		}
	} else {
		entry := t.Entry(parent.namespace, parent.name)
		if entry == nil {
			return nil, nil
		}
		labels, hosts = entry.Labels, entry.Spec.GetHosts()
		for _, p := range entry.Spec.GetPorts() {
			ports = append(ports, p.GetNumber())
		}
	}
	if t.Behaviours.WaypointOwners && t.servedElsewhere(parent.namespace, labels) {
		return nil, nil
	}
	return hosts, ports
}

// servedElsewhere reports whether the waypoint that labels name, or else those of
// the namespace, is a Gateway of another controller than Istio's.
func (t *translation) servedElsewhere(namespace string, labels map[string]string) bool {
	const use, space = "istio.io/use-waypoint", "istio.io/use-waypoint-namespace"
	if _, said := labels[use]; !said {
		labels = t.labels(namespace)
	}
	name := labels[use]
	if name == "" || strings.EqualFold(name, "none") {
		return false
	}
	at := cmp.Or(labels[space], namespace)
	for _, o := range t.Objects {
		if spec, ok := o.Spec.(*gw.GatewaySpec); ok && o.Name == name && o.Namespace == at {
			controller := t.controller(string(spec.GatewayClassName))
			return controller != "" && controller != waypointController && controller != t.Flags.Controller
		}
	}
	return false
}
