package traffic

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// servers relates the Services of a mesh to the workloads behind them.
type servers struct {
	backends map[string][]backend // by naming.ShortName
	hosts    map[backend][]string
	// byWorkload is keyed by "namespace/name".
	byWorkload map[string][]*mesh.Service
}

// backend is a port of a workload.
type backend struct {
	namespace, workload string
	application         string // the canonical name, which the versions of an application share
	port                int
	sidecar, ambient    bool
}

func (c *Coverage) findServers() *servers {
	s := &servers{backends: map[string][]backend{}, hosts: map[backend][]string{}, byWorkload: map[string][]*mesh.Service{}}
	for _, view := range c.mesh.Views {
		for _, svc := range view.Services {
			short := naming.ShortName(svc.Host)
			for _, e := range view.Endpoints.Of(svc.Host, svc.Namespace) {
				application := cmp.Or(e.Labels.Get("app"), e.Labels.Get("app.kubernetes.io/name"), e.Workload)
				b := backend{e.Namespace, e.Workload, application, e.Port, e.MTLS, e.Ambient}
				if e.Workload == "" || slices.Contains(s.hosts[b], svc.Host) {
					continue
				}
				s.backends[short] = append(s.backends[short], b)
				s.hosts[b] = append(s.hosts[b], svc.Host)
				name := b.namespace + "/" + b.workload
				s.byWorkload[name] = append(s.byWorkload[name], svc)
			}
		}
	}
	return s
}

// reportersOf returns the workloads, as "namespace/name", whose proxies reported a server-side series.
// The name is empty if the series does not show which application of the namespace that was.
func (c *Coverage) reportersOf(r *Record, seen *sighting) (names []string) {
	if seen.server != "" {
		return []string{seen.server}
	}
	backends := c.servers().backends[naming.ShortName(r.Host)]
	for _, b := range backends {
		if b.application != backends[0].application {
			return []string{b.namespace + "/"}
		}
		names = append(names, b.namespace+"/"+b.workload)
	}
	return names
}

// sharingPort returns the other Services that lead to a port of a Service's pods. A server reports the oldest of them,
// whichever the client used (Istio pilot/pkg/networking/core/cluster.go).
func (c *Coverage) sharingPort(host string) (others []string) {
	s := c.servers()
	for _, b := range s.backends[naming.ShortName(host)] {
		for _, other := range s.hosts[b] {
			if naming.ShortName(other) != naming.ShortName(host) && !slices.Contains(others, other) {
				others = append(others, other)
			}
		}
	}
	return others
}

// servicesOfServer returns the Services of the pods that a record reached without a Service.
func (c *Coverage) servicesOfServer(r *Record) (services []*mesh.Service) {
	for i := range r.sightings {
		for _, server := range c.serversOf(&r.sightings[i]) {
			services = append(services, c.servers().byWorkload[server.Namespace+"/"+server.Name]...)
		}
	}
	return services
}

// reachedPod reports whether a server accepted a request without naming a Service. A sidecar then names its workload, and ztunnel nothing.
func (c *Coverage) reachedPod(r *Record) bool {
	if !r.DestinationOnly || !r.unrouted {
		return false
	}
	return r.Host != unknown || slices.ContainsFunc(r.sightings, func(seen sighting) bool {
		return slices.ContainsFunc(c.serversOf(&seen), func(s naming.Client) bool { return c.isAmbient(s.Namespace + "/" + s.Reported) })
	})
}

func (c *Coverage) serversOf(seen *sighting) []naming.Client {
	namespace, name, known := strings.Cut(seen.server, "/")
	if !known {
		return nil
	}
	return c.names.Clients(namespace, workloadsOf(name))
}

// OmitsServer reports whether the data lacks the proxies behind a host, which would otherwise report all of its clients.
func (c *Coverage) OmitsServer(host string) bool {
	return !c.listsAll && slices.ContainsFunc(c.servers().backends[naming.ShortName(host)], func(b backend) bool {
		if p := c.proxies[b.namespace+"/"+b.workload]; p != nil {
			return !c.OfKind(p, Kind{Inbound: true}).ShowsAbsence()
		}
		return !b.ambient || !c.ofZtunnel(Kind{Inbound: true}).ShowsAbsence()
	})
}
