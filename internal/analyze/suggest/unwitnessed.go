package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// keepUnwitnessed keeps the hosts whose use is unknown, for a client whose own proxy might not have been scraped.
func (eb *evidenceBuilder) keepUnwitnessed(t *target, e *hostEvidence, client string, pod *dataplane.Pod) {
	if eb.witnesses == nil {
		eb.witnesses = eb.dependencies.ForPods(eb.network)
		eb.witnesses.Strict = true
		eb.witnessed = map[string]bool{}
	}
	for _, s := range t.scopes {
		for _, svc := range s.Services {
			if eb.mightNeed(pod, s, svc.Service) {
				e.declared.add(svc.Host, "the traffic data cannot show whether "+client+" uses this host")
			}
		}
	}
}

// mightNeed reports whether a client's requests to a service have no witness, and would have another outcome without the import.
func (eb *evidenceBuilder) mightNeed(pod *dataplane.Pod, s *scope.Scope, svc *mesh.Service) bool {
	if eb.witnessed[svc.Host] || dependency.IsPlaceholder(svc) || svc.Resolution == mesh.Alias || s.View.LeadsToIstiod(svc) {
		return false
	}
	v := eb.witnesses.Visibility(pod, svc.Host)
	if !v.Works { // for this pod, and at this time. Another run can have other labels, or find the server ready.
		v.Witnessed = svc.Kubernetes && !eb.dependencies.Coverage().OmitsServer(svc.Host)
	}
	// One trace for each host instead of each job. diff's analysis later finds the clients for which the server is no witness after all.
	eb.witnessed[svc.Host] = v.Witnessed
	if !v.Direct || !svc.Kubernetes {
		return !v.Witnessed
	}
	// Only the client could report this server. Without istio_build, the pods of a custom resource count as reporting, as in diff.
	isPresumed := pod.Idle && !dependency.IsShortLived(pod) && eb.dependencies.Coverage().OfKind(pod.Proxy(), traffic.Kind{}).Missing == ""
	return !v.Witnessed && mayBlockUnknownHosts(s) && !isPresumed
}

// lacksTCP reports whether the data has enough of some client's requests, but not of its TCP connections.
func (b *baseline) lacksTCP(t *target) bool {
	return b.traffic != nil && slices.ContainsFunc(t.clients, func(c *client) bool {
		coverage := b.dependencies.Coverage()
		tcp := coverage.OfKind(c.samples[0], traffic.Kind{TCP: true})
		if tcp.Missing == result.NoTCPSeries || tcp.Missing == result.ConnectionsOpen {
			return true
		}
		return !hasWeek(tcp) && tcp.Status != traffic.Disabled && hasWeek(coverage.Of(c.samples[0]))
	})
}

func (eb *evidenceBuilder) keepTCPServices(t *target, services []*mesh.Service) {
	for _, svc := range services {
		if !eb.force || svc.Namespace == t.namespace {
			t.declared.add(svc.Host, "TCP service; the traffic data has no TCP connections")
		}
	}
}

// tcpServices returns the services that clients might use with a protocol other than HTTP.
func (b *baseline) tcpServices() (services []*mesh.Service) {
	isObserved := func(r dependency.Record) bool { return r.Kind == dependency.Observed }
	for _, view := range b.views {
		for _, svc := range view.Services {
			usesHTTP := slices.ContainsFunc(b.dependencies.Clients(svc.Host), isObserved)
			mightBeTCP := func(port mesh.Port) bool { return port.Protocol.IsTCP() || port.Protocol.IsAuto() && !usesHTTP }
			if slices.ContainsFunc(svc.Ports, mightBeTCP) && !view.LeadsToIstiod(svc) {
				services = append(services, svc)
			}
		}
	}
	return services
}
