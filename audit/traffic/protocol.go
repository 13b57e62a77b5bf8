package traffic

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// MightOmitTCP reports whether the data comes from Prometheus and shows no sign of TCP traffic in a mesh.
// A query that asks for TCP connections is no such sign, because a store can drop that metric.
func (s *Seen) MightOmitTCP(m *mesh.Mesh) bool {
	return s.metrics != nil && s.Coverage(m).mightOmitTCP()
}

func (c *Coverage) mightOmitTCP() bool {
	return c.seen.metrics != nil && !slices.ContainsFunc(c.seen.records, func(r Record) bool {
		return slices.ContainsFunc(r.sightings, func(seen sighting) bool {
			isTCP := seen.protocol == tcpProtocol || seen.protocol == unknownProtocol && !seen.byOther && c.impliesTCP(&r)
			return isTCP && seen.source.format == metricsFormat
		})
	})
}

// impliesTCP reports whether a series without a protocol label must count TCP connections.
func (c *Coverage) impliesTCP(r *Record) bool {
	if client, _ := c.clientOf(r); c.ambient[client] && !r.DestinationOnly { // ztunnel has no other metrics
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
	client, _ := c.clientOf(r)
	return c.proxies[client] != nil && c.proxies[client].Kind == mesh.SidecarProxy
}

// mightBeTCP reports whether proxies might count a request as a TCP connection.
func (s *Seen) mightBeTCP(c *result.CallChange) bool {
	switch protocol := c.Call.Protocol; {
	case protocol == "tcp", protocol == "tls":
		return true
	case c.From.Kind == result.Router: // it terminates TLS
		return false
	case protocol == "https", protocol == "grpcs", c.Call.Host == Unregistered:
		return true
	}
	// A port without a declared protocol can carry anything, unless the service has HTTP clients.
	return slices.ContainsFunc(s.base.services[naming.ShortName(c.Call.Host)], func(svc *mesh.Service) bool {
		port := svc.Port(c.Call.Port)
		return port != nil && port.Protocol.IsAuto() && !s.hasClient(svc.Host)
	})
}

func (s *Seen) hasClient(host string) bool {
	for i := range s.records {
		if s.reaches(i, s.records[i].Namespace, host) {
			return true
		}
	}
	return false
}
