package repair

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	accessreport "github.com/mesh-audit/mesh-audit/internal/analyze/access"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// A chart's rule for a client usually covers all ports of the server. That is acceptable for a metrics port, if the new client
// gets the same access to it as the server's other clients.

// A metricsPort is the access to a server's metrics that can come with the access to its main port.
type metricsPort struct {
	access
	service, main result.AccessTarget // only their hosts and ports are set
	note          string
}

var metricsName = regexp.MustCompile(`(?i)metric|(^|-)(prom(etheus)?|monitoring|telemetry)($|-)`)

func servesMetrics(server *dataplane.Pod, target mesh.ServiceTarget) bool {
	isNamed := func(p snapshot.ContainerPort) bool {
		return p.Port == target.TargetPort && metricsName.MatchString(p.Name)
	}
	isScraped := server.Checks != nil && server.Checks.Scrape != nil && server.Checks.Scrape.Port == target.TargetPort
	return isScraped || metricsName.MatchString(target.Port.Name) || slices.ContainsFunc(server.Ports, isNamed)
}

// metricsPorts returns one value for each name of a metrics port.
func (at *site) metricsPorts(client string, l link, target mesh.ServiceTarget) (ports []metricsPort) {
	backend := at.end.Path.Backend()
	port := metricsPort{
		service: result.AccessTarget{Host: target.Service.Host, Port: target.Port.Number},
		main:    result.AccessTarget{Host: at.need.Host, Port: at.need.Call.Port},
		note: fmt.Sprintf("Like the other clients of %s, %s can then also reach its metrics port %d.",
			nameOf(l.to), client, target.TargetPort),
	}
	if backend.Host != "" {
		port.main = result.AccessTarget{Host: backend.Host, Port: backend.Port}
	}
	for _, port.access = range append(at.podNames(client, l.to, target), access{client, target.Service.Host, target.Port.Number}) {
		ports = append(ports, port)
	}
	return ports
}

// isSharedIn reports whether the client has peers on the main port, and all of them have its access to the metrics port.
func (port metricsPort) isSharedIn(ctx context.Context, repaired *mesh.Mesh, isNew func(client string) bool) bool {
	is := func(t, wanted result.AccessTarget) bool { return t.Host == wanted.Host && t.Port == wanted.Port }
	report, err := accessreport.Report(ctx, repaired, accessreport.Options{
		Target: func(t result.AccessTarget) bool { return is(t, port.main) || is(t, port.service) },
	})
	if err != nil {
		return false
	}
	withSameAccess := func(target result.AccessTarget) (clients []string) {
		for _, e := range report.Entries {
			if is(e.AccessTarget, target) && slices.Contains(e.Clients, port.client) {
				clients = append(clients, e.Clients...)
			}
		}
		return slices.DeleteFunc(clients, isNew)
	}
	peers, ofMetrics := withSameAccess(port.main), withSameAccess(port.service)
	return len(peers) > 0 && !slices.ContainsFunc(peers, func(peer string) bool { return !slices.Contains(ofMetrics, peer) })
}
