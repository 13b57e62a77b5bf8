package suggest

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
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
	if eb.witnessed[svc.Host] {
		return false
	}
	if dependency.IsPlaceholder(svc) || svc.Resolution == mesh.Alias || s.View.LeadsToIstiod(svc) {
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

// lacksKind reports whether the data has enough of some client's traffic, but not of its TCP connections, or not of its HTTP requests.
func (b *baseline) lacksKind(t *target, kind traffic.Kind) bool {
	return b.traffic != nil && slices.ContainsFunc(t.clients, func(c *client) bool {
		coverage := b.dependencies.Coverage()
		e := coverage.OfKind(c.samples[0], kind)
		if e.Missing == result.NoTCPSeries || e.Missing == result.NoHTTPSeries || e.Missing == result.ConnectionsOpen {
			return true
		}
		return !hasWeek(e) && e.Status != traffic.Disabled && hasWeek(coverage.Of(c.samples[0]))
	})
}

// keepServicesOfMissingKinds keeps the services whose protocol the data lacks for a target.
func (eb *evidenceBuilder) keepServicesOfMissingKinds() {
	for _, missing := range []struct {
		kind   traffic.Kind
		reason string
	}{
		{traffic.Kind{TCP: true}, "TCP service; the traffic data has no TCP connections"},
		{traffic.Kind{}, "HTTP service; the traffic data has no HTTP requests"},
	} {
		services := sync.OnceValue(func() []*mesh.Service { return eb.servicesOfKind(missing.kind) })
		for _, t := range eb.targets {
			if !eb.lacksKind(t, missing.kind) {
				continue
			}
			for _, svc := range services() {
				if !eb.force || svc.Namespace == t.namespace {
					t.declared.add(svc.Host, missing.reason)
				}
			}
		}
	}
}

// servicesOfKind returns the services that clients might use with HTTP, or with another protocol.
// If a port declares no protocol but has an observed client, the data evidently covers its protocol.
func (b *baseline) servicesOfKind(kind traffic.Kind) (services []*mesh.Service) {
	isObserved := func(r dependency.Record) bool { return r.Kind == dependency.Observed }
	for _, view := range b.views {
		for _, svc := range view.Services {
			hasClient := slices.ContainsFunc(b.dependencies.Clients(svc.Host), isObserved)
			mightHaveKind := func(port mesh.Port) bool {
				declaresKind := kind.TCP && port.Protocol.IsTCP() || !kind.TCP && port.Protocol.IsHTTP()
				return declaresKind || port.Protocol.IsAuto() && !hasClient
			}
			if slices.ContainsFunc(svc.Ports, mightHaveKind) && !view.LeadsToIstiod(svc) {
				services = append(services, svc)
			}
		}
	}
	return services
}

// warnOfMissingKinds explains keepServicesOfMissingKinds.
func (p *proposer) warnOfMissingKinds() {
	effect := func(protocol string) string {
		if p.force {
			return "might omit " + protocol + " services"
		}
		return "keep every " + protocol + " service"
	}
	warningKind := p.unlessForced(Remark)
	lacks := func(kind traffic.Kind) bool {
		return slices.ContainsFunc(p.targets, func(t *target) bool { return p.lacksKind(t, kind) }) && len(p.servicesOfKind(kind)) > 0
	}
	if lacks(traffic.Kind{}) {
		p.warnAs(warningKind, "The traffic data has less than 7 days of HTTP metrics for some sidecars, so their Sidecars %s. "+
			"Check that Prometheus keeps istio_requests_total.", effect("HTTP"))
	}
	switch {
	case !lacks(traffic.Kind{TCP: true}):
	case p.traffic.MightOmitTCP(p.current.Mesh()):
		p.warnAs(warningKind, "The traffic data shows no TCP connections, so the Sidecars %s. "+
			"Check that Prometheus keeps istio_tcp_connections_opened_total.", effect("TCP"))
	default:
		p.warnAs(warningKind, "The traffic data has less than 7 days of TCP metrics for some sidecars, so their Sidecars %s. "+
			"An access log does not count, because it omits the connections that are still open.", effect("TCP"))
	}
}
