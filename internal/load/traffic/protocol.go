package traffic

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// MightOmitTCP reports whether the data comes from Prometheus and shows no sign of TCP traffic in a mesh.
// A query that asks for TCP connections is no such sign, because a store can drop that metric.
func (s *Seen) MightOmitTCP(m *mesh.Mesh) bool {
	if s.metrics == nil {
		return false
	}
	for kind := range s.Coverage(m).series.kinds {
		if kind.TCP && kind.format == metricsFormat {
			return false
		}
	}
	return true
}

// Protocols is like Called, but reports separately whether the traffic might be HTTP, and whether it might be opaque TCP.
func (s *Seen) Protocols(host string, workloads []string) (http, tcp bool) {
	s.eachDestination(host, workloads, func(r *Record) {
		for i := range r.sightings {
			reported := r.sightings[i].protocol
			// ztunnel never detects HTTP, and neither does a sidecar without a listener for the port.
			isOpaque := reported == tcpProtocol && s.coverage != nil && !r.Passthrough && s.coverage.isFromSidecar(r)
			http = http || !isOpaque
			tcp = tcp || reported != httpProtocol
		}
	})
	return http, tcp
}

// impliesTCP reports whether a series without a protocol label must count TCP connections.
func (c *Coverage) impliesTCP(r *Record) bool {
	if client := c.clientOf(r); c.ambient[client] && !r.DestinationOnly { // ztunnel has no other metrics
		return true
	}
	if r.Passthrough {
		return r.Host == unknown && !r.unrouted && c.isFromSidecar(r) // an HTTP request has a Host header
	}
	services := c.services[naming.ShortName(r.Host)]
	return len(services) > 0 && !slices.ContainsFunc(services, func(svc *mesh.Service) bool {
		return len(svc.Ports) == 0 || slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return !p.Protocol.IsTCP() })
	})
}

// TCPPorts returns the ports of a host on which an Envoy proxy handled the traffic of the workloads ("namespace/name")
// as opaque TCP. Port 0 means that the data does not show the port. ztunnel does not count, because it never detects HTTP.
func (s *Seen) TCPPorts(host string, workloads []string) (ports []int) {
	isTCP := func(seen sighting) bool { return seen.protocol == tcpProtocol }
	s.eachDestination(host, workloads, func(r *Record) {
		if s.coverage != nil && !r.Passthrough && slices.ContainsFunc(r.sightings, isTCP) && s.coverage.isFromSidecar(r) {
			ports = append(ports, r.Port)
		}
	})
	return ports
}

// isFromSidecar reports whether a sidecar reported a record.
func (c *Coverage) isFromSidecar(r *Record) bool {
	if r.DestinationOnly {
		return slices.ContainsFunc(c.servers().backends[naming.ShortName(r.Host)], func(b backend) bool { return b.sidecar })
	}
	client := c.clientOf(r)
	return c.proxies[client] != nil && c.proxies[client].Kind == mesh.SidecarProxy
}

func (s *Seen) hasClient(host string) bool {
	for i := range s.records {
		if s.reaches(i, s.records[i].Namespace, host) {
			return true
		}
	}
	return false
}
