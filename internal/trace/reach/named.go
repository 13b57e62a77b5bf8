package reach

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/podtext"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// NamedDestinations returns the destinations of an address that Differences did not try, such as a port that no service declares.
// It omits those that the change cannot affect. It requires Searched.
func (c *Comparison) NamedDestinations(client *Client, a podtext.Address) (list []*Destination) {
	var answers [2]dataplane.Answer
	for side, network := range c.Networks {
		answers[side] = network.Resolve(client.Pods[side], a.Host, a.Port)
	}
	before, after := &answers[Base], &answers[Head]
	// A name outside the cluster is only assumed to resolve. If the change shows it to be a Service's name, it never did.
	wasAssumed := before.Object.IsZero() && (after.Failure != "" || after.Service != nil)
	if before.Failure != "" || wasAssumed || c.isScaledDown(a.Host, after) {
		return nil
	}
	for _, port := range portsOf(a, before.Registered, after.Registered) {
		d := c.namedDestination(a, port, &answers)
		if c.isTried(d) || isUDP(d, before.Registered, after.Registered) || dataplane.IsAgentPort(port) {
			continue
		}
		if c.wants(d) && !c.impact.Spares(d.Request.Host, port) {
			list = append(list, d)
		}
	}
	return list
}

// isScaledDown reports whether a host names a removed replica of a StatefulSet that has others. Clients usually list several
// replicas and need only one. Package coverage reports those that name none of the remaining ones.
func (c *Comparison) isScaledDown(host string, after *dataplane.Answer) bool {
	if after.Failure != dataplane.NoSuchHost || after.Service == nil {
		return false
	}
	withoutOrdinal := func(pod string) string { return strings.TrimRight(pod, "0123456789") }
	pod, _, _ := strings.Cut(host, ".")
	return slices.ContainsFunc(c.Networks[Head].PodHostnames(after.Service), func(other string) bool {
		return withoutOrdinal(other) == withoutOrdinal(pod)
	})
}

// portsOf returns the ports that the client of an address might use. Its services before and after the change can be nil.
// Without an earlier service, the client uses a default port of its URL's scheme.
func portsOf(a podtext.Address, svc, added *mesh.Service) (numbers []int) {
	switch {
	case a.Port != 0:
		return []int{a.Port}
	case svc == nil && a.DefaultPort() != 0:
		ports := a.PossiblePorts()
		isDeclared := func(port int) bool { return added != nil && added.Port(port) != nil }
		return []int{ports[max(slices.IndexFunc(ports, isDeclared), 0)]}
	case svc == nil:
		return nil
	}
	for i := range svc.Ports {
		numbers = append(numbers, svc.Ports[i].Number)
	}
	return numbers
}

// namedDestination uses the full name of a Service or its pod. The search adds the short names if they make a difference.
func (c *Comparison) namedDestination(a podtext.Address, port int, answers *[2]dataplane.Answer) *Destination {
	d := &Destination{Request: dataplane.Request{Host: strings.ToLower(a.Host), Port: port, FromPeer: true}, Named: true}
	if svc := answers[Base].Service; svc != nil {
		first, _, _ := strings.Cut(d.Request.Host, ".")
		d.Namespace = svc.Namespace
		d.Service = svc.Name
		d.Request.Host = c.Networks[Base].Host(svc)
		if first != svc.Name {
			d.Request.Host = first + "." + d.Request.Host
		}
	}
	for side := range answers {
		if svc := answers[side].Registered; svc != nil {
			d.Ports[side] = svc.Port(port)
		}
	}
	if known := c.catalog.byTarget[d.hostPort()]; len(known) > 0 {
		d.Ports = known[0].Ports
	}
	d.Request.Scheme = schemeOfAddress(dataplane.Scheme(a.Scheme), port, cmp.Or(d.Ports[Base], d.Ports[Head]))
	if a.ProtocolOn(port) == podtext.Opaque && dataplane.IsServerFirstScheme(a.URLScheme) && !dataplane.IsImplicitTLSPort(port) {
		d.Request.Scheme = dataplane.TCP // TLS starts only after the greeting
		isUsualPort := dataplane.ServerFirstProtocol(&mesh.Service{}, &mesh.Port{Number: port}) != ""
		d.Request.AwaitsGreeting = !isUsualPort // otherwise, the search of all destinations has the same request
	}
	if a.ProtocolOn(port) == podtext.WebSocket {
		d.Request = d.Request.AsWebSocket()
	}
	return d
}

// schemeOfAddress returns the protocol that a client most likely uses. declared can be nil.
// A URL does not always show it: amqps:// is TLS, and gRPC clients accept http://.
func schemeOfAddress(named dataplane.Scheme, port int, declared *mesh.Port) dataplane.Scheme {
	expected := dataplane.TCP
	switch {
	case declared != nil:
		expected = dataplane.SchemeOf(declared.Protocol)
	case port == httpsPort:
		expected = dataplane.TLS
	}
	mayBeTLS := named == dataplane.TCP || named == dataplane.GRPC
	if named == "" || mayBeTLS && expected == dataplane.TLS || named == dataplane.HTTP && expected == dataplane.GRPC {
		return expected
	}
	return named
}

// isTried reports whether Differences has the same destination, for a declared port.
func (c *Comparison) isTried(d *Destination) bool {
	isOrdinary := d.Ports != [2]*mesh.Port{} && d.Request.Header == nil && !d.Request.AwaitsGreeting
	return isOrdinary && slices.ContainsFunc(c.catalog.byTarget[d.hostPort()], func(known *Destination) bool {
		return known.Request.Scheme == d.Request.Scheme || known.Request.Scheme.IsTLS() && d.Request.Scheme.IsTLS()
	})
}

// isUDP reports whether a service, which can be nil, declares the port of a destination for UDP. Proxies do not capture UDP.
func isUDP(d *Destination, services ...*mesh.Service) bool {
	isUDPPort := func(p mesh.Port) bool { return p.Number == d.Request.Port && p.Protocol == mesh.UDP }
	return slices.ContainsFunc(services, func(svc *mesh.Service) bool { return svc != nil && slices.ContainsFunc(svc.Ports, isUDPPort) })
}

// DifferencesTo is like Differences, for one client and one of its NamedDestinations.
func (c *Comparison) DifferencesTo(ctx context.Context, client *Client, d *Destination, visit func(*Difference)) error {
	groups, err := c.grouper.appendIndividuals(nil, []*Client{client}, d)
	if err != nil || len(groups) == 0 {
		return err
	}
	return c.compare(ctx, d, groups[0], visit)
}
