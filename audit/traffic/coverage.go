package traffic

import (
	"slices"

	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
)

// DisabledMetrics has the Telemetry resources that disable the client metrics of a workload. A zero Ref means enabled.
type DisabledMetrics struct {
	HTTP, TCP result.Ref
	// Logs is true if the data consists of access logs, and the Telemetry filters or disables those instead.
	Logs bool
}

// Unreported returns the Telemetry resources that keep a proxy's requests out of the data.
func (s *Seen) Unreported(p *mesh.Proxy) DisabledMetrics {
	limited := filter.ClientLogsLimitedBy(p)
	if !limited.IsZero() && !slices.ContainsFunc(s.records, func(r Record) bool { return !r.logged }) {
		return DisabledMetrics{HTTP: limited, TCP: limited, Logs: true}
	}
	if limited.IsZero() && slices.ContainsFunc(ClientNames(workloadOf(p)), s.hasAccessLog) {
		return DisabledMetrics{}
	}
	return DisabledMetrics{
		HTTP: filter.ClientMetricDisabledBy(p, telemetry.MetricSelector_REQUEST_COUNT),
		TCP:  filter.ClientMetricDisabledBy(p, telemetry.MetricSelector_TCP_OPENED_CONNECTIONS),
	}
}

func (s *Seen) hasAccessLog(client string) bool {
	return slices.ContainsFunc(s.byClient[client], func(i int) bool { return s.records[i].logged && s.records[i].Host != unknown })
}

// UnreportedWorkloads returns the result of Unreported for the base mesh, by "namespace/name".
// It omits the workloads whose metrics are enabled. The caller must not modify it.
func (s *Seen) UnreportedWorkloads() map[string]DisabledMetrics { return s.unreported }

func (s *Seen) findUnreported(m *mesh.Mesh) {
	s.unreported = map[string]DisabledMetrics{}
	checked := map[string]bool{}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			if name := workloadOf(p); !checked[name] {
				checked[name] = true
				if disabled := s.Unreported(p); disabled != (DisabledMetrics{}) {
					s.unreported[name] = disabled
				}
			}
		}
	}
}

// HasServerReports reports whether the data includes the metrics of servers.
func (s *Seen) HasServerReports() bool { return s.serverReports }

// MightOmitTCP reports whether the data comes from Prometheus and shows no sign of TCP traffic in a mesh.
// istio_requests_total counts only HTTP and gRPC requests.
func (s *Seen) MightOmitTCP(m *mesh.Mesh) bool {
	r := registryOf(m)
	return s.mightOmitTCP(&r)
}

func (s *Seen) mightOmitTCP(r *registry) bool {
	return s.metrics != nil && !s.tcpMetrics && !slices.ContainsFunc(s.records, func(record Record) bool {
		services := r.services[naming.ShortName(record.Host)]
		return !record.Passthrough && len(services) > 0 && !slices.ContainsFunc(services, func(svc *mesh.Service) bool {
			return len(svc.Ports) == 0 || slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return !p.Protocol.IsTCP() })
		})
	})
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
	return slices.ContainsFunc(s.records, func(r Record) bool { return s.matches(r.destination(), r.Namespace, host) })
}
