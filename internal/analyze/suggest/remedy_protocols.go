package suggest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// declaredProtocol is only a remedy. suggest does not rank it, because only the user knows the protocol.
const declaredProtocol NoteKind = "declaredProtocol"

// portProtocol is a value of appProtocol. A port without a protocol has both an HTTP and a TCP filter chain, on each pod's
// listener if the Service is headless. An HTTP port needs no listener of its own, and a TCP port only the smaller chain.
type portProtocol struct {
	name, condition, risk string
	// fits reports whether the protocol suits a known client.
	fits func(dependency.Record) bool
}

var portProtocols = []portProtocol{
	{
		name: "http", condition: "serves HTTP", fits: usesHTTP,
		risk: "Do not do this for any other protocol, because its connections would fail.",
	},
	{
		name: "tcp", condition: "serves neither HTTP nor gRPC",
		fits: func(r dependency.Record) bool { return !usesHTTP(r) && r.Scheme != "grpc" },
		risk: "HTTP routes, HTTP conditions of policies and request metrics do not apply to a TCP port.",
	},
}

func usesHTTP(r dependency.Record) bool {
	return r.Scheme == "http" || r.Kind == dependency.Scrape && r.Scheme == ""
}

// declareProtocols returns one change for each protocol that the undeclared ports of some Services might have.
func (f *remedyFinder) declareProtocols(refs []result.Ref) (list []candidate) {
	for _, protocol := range portProtocols {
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

// declare sets the protocol of a Service's undeclared ports, unless a known client uses another one. It returns their numbers.
func (f *remedyFinder) declare(snap *snapshot.Snapshot, ref result.Ref, protocol portProtocol) (numbers []string) {
	services, written := f.servicesOf(ref), snapshot.Find(snap.Services, inventory.KeyOf(ref))
	if written == nil || len(services) == 0 {
		return nil
	}
	written.Spec = written.Spec.DeepCopy()
	for _, port := range services[0].Ports {
		i := slices.IndexFunc(written.Spec.Ports, func(sp corev1.ServicePort) bool { return sp.Name == port.Name })
		if i >= 0 && port.Protocol.IsAuto() && f.fitsAllClients(services[0], port, protocol) {
			written.Spec.Ports[i].AppProtocol = new(protocol.name)
			numbers = append(numbers, strconv.Itoa(port.Number))
		}
	}
	return numbers
}

func (f *remedyFinder) fitsAllClients(svc *mesh.Service, port mesh.Port, protocol portProtocol) bool {
	return !slices.ContainsFunc(f.dependencies.Clients(svc.Host), func(r dependency.Record) bool {
		return (r.Port == 0 || r.Port == port.Number) && !protocol.fits(r)
	})
}
