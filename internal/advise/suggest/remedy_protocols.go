package suggest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// declaredProtocol is only a remedy. suggest does not rank it, because only the user knows the protocol.
const declaredProtocol NoteKind = "declaredProtocol"

// portProtocol is a value of appProtocol. A port without a protocol has both an HTTP and a TCP filter chain, on each pod's
// listener if the Service is headless. An HTTP port needs no listener of its own, and a TCP port only the smaller chain.
type portProtocol struct {
	name, condition, risk string
	// fits reports whether the protocol suits a known client.
	fits func(dependency.Record) bool
	// disables returns the routes that do not apply to a port with the protocol.
	disables func(*networking.VirtualService) []portRoute
}

var (
	httpProtocol = portProtocol{
		name: "http", condition: "serves HTTP", fits: usesHTTP, disables: connectionRoutes,
		risk: "Do not do this for any other protocol, because its connections would fail.",
	}
	tcpProtocol = portProtocol{
		name: "tcp", condition: "serves neither HTTP nor gRPC", disables: httpRoutes,
		fits: func(r dependency.Record) bool { return !usesHTTP(r) && r.Scheme != "grpc" },
		risk: "HTTP routes, HTTP conditions of policies and request metrics do not apply to a TCP port.",
	}
)

func usesHTTP(r dependency.Record) bool {
	return r.Scheme == "http" || r.Kind == dependency.Scrape && r.Scheme == ""
}

// declareProtocols returns one change for each protocol that the undeclared ports of some Services might have.
func (f *remedyFinder) declareProtocols(refs []result.Ref) (list []candidate) {
	for _, protocol := range []portProtocol{httpProtocol, tcpProtocol} {
		title := "Declare the ports without a protocol as " + strings.ToUpper(protocol.name)
		c := candidate{Note{Kind: declaredProtocol, Title: title, Risk: protocol.risk}, withOwnServices(f.snap)}
		for _, ref := range refs {
			if numbers := f.declare(c.snap, ref, protocol); len(numbers) > 0 {
				c.Steps = append(c.Steps, fmt.Sprintf("If port %s of %s %s, set appProtocol: %s for it.",
					strings.Join(numbers, " or "), refText(ref), protocol.condition, protocol.name))
			}
		}
		if len(c.Steps) > 0 {
			list = append(list, c)
		}
	}
	return list
}

// declare sets the protocol of a Service's undeclared ports, unless a known client or a route uses another one.
// It returns their numbers.
func (f *remedyFinder) declare(snap *snapshot.Snapshot, ref result.Ref, protocol portProtocol) (numbers []string) {
	services, written := f.servicesOf(ref), snapshot.Find(snap.Services, inventory.KeyOf(ref))
	if written == nil || len(services) == 0 {
		return nil
	}
	written.Spec = written.Spec.DeepCopy()
	for _, port := range services[0].Ports {
		i := slices.IndexFunc(written.Spec.Ports, func(sp corev1.ServicePort) bool { return sp.Name == port.Name })
		isUndeclared := i >= 0 && port.Protocol.IsAuto()
		if isUndeclared && f.fitsAllClients(services[0], port, protocol) && f.keepsRoutes(services[0], port, protocol) {
			written.Spec.Ports[i].AppProtocol = new(protocol.name)
			numbers = append(numbers, strconv.Itoa(port.Number))
		}
	}
	return numbers
}

func (b *baseline) fitsAllClients(svc *mesh.Service, port mesh.Port, protocol portProtocol) bool {
	return !slices.ContainsFunc(b.dependencies.Clients(svc.Host), func(r dependency.Record) bool {
		return (r.Port == 0 || r.Port == port.Number) && !protocol.fits(r)
	})
}

func (f *remedyFinder) keepsRoutes(svc *mesh.Service, port mesh.Port, protocol portProtocol) bool {
	for _, view := range f.views {
		for _, vs := range view.VirtualServices {
			isForService := slices.Contains(vs.Spec.GetHosts(), svc.Host)
			if slices.ContainsFunc(protocol.disables(vs.Spec), func(r portRoute) bool { return r.uses(svc.Host, port.Number, isForService) }) {
				return false
			}
		}
	}
	return true
}

// portRoute is a route of any protocol.
type portRoute struct {
	matched      []uint32 // 0 matches any port
	destinations []*networking.Destination
}

// uses reports whether a route matches or selects a port of a host. isForHost is true if its VirtualService lists that host.
func (r portRoute) uses(host string, number int, isForHost bool) bool {
	isNamed := slices.ContainsFunc(r.matched, func(port uint32) bool { return int(port) == number })
	matchesAny := len(r.matched) == 0 || slices.Contains(r.matched, 0)
	respondsOnAnyPort := matchesAny && len(r.destinations) == 0
	if isForHost && (isNamed || respondsOnAnyPort) {
		return true
	}
	return slices.ContainsFunc(r.destinations, func(d *networking.Destination) bool {
		selected := int(d.GetPort().GetNumber())
		if d.GetHost() != host {
			return isForHost && matchesAny
		}
		selectsAny := selected == 0 && (matchesAny || !isForHost)
		return selected == number || selectsAny
	})
}

func newPortRoute[M interface{ GetPort() uint32 }, D interface {
	GetDestination() *networking.Destination
}](matches []M, destinations []D) (r portRoute) {
	for _, m := range matches {
		r.matched = append(r.matched, m.GetPort())
	}
	for _, d := range destinations {
		r.destinations = append(r.destinations, d.GetDestination())
	}
	return r
}

func httpRoutes(vs *networking.VirtualService) (routes []portRoute) {
	for _, r := range vs.GetHttp() {
		routes = append(routes, newPortRoute(r.GetMatch(), r.GetRoute()))
	}
	return routes
}

func connectionRoutes(vs *networking.VirtualService) (routes []portRoute) {
	for _, r := range vs.GetTcp() {
		routes = append(routes, newPortRoute(r.GetMatch(), r.GetRoute()))
	}
	for _, r := range vs.GetTls() {
		routes = append(routes, newPortRoute(r.GetMatch(), r.GetRoute()))
	}
	return routes
}
