package scope

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// egressRules is what an egress listener asks for, regardless of what is visible.
type egressRules struct {
	*EgressListener
	hosts        *egressHosts
	destinations map[string][]destination // of its VirtualServices, by host
}

// recordOmittedHosts records, for each host that a Sidecar omits, the egress listener whose edit would import it.
// It includes the hosts that exportTo hides as well, because exporting them is not enough.
func (b *importer) recordOmittedHosts(egress []*EgressListener) {
	if !b.explains || egress[0].Spec == nil {
		return
	}
	var listeners []egressRules
	for _, l := range egress {
		listeners = append(listeners, b.rulesOf(l))
	}
	isVisible := func(svc *mesh.Service) bool { return b.visible.visible(svc, b.ns) }
	for _, svc := range b.view.Services {
		if !b.rec.ExplainsSubject(svc.Host) {
			continue
		}
		_, isImported := b.position[svc.Host]
		sameHost := b.view.ServicesByHost(svc.Host)
		representsHost := svc == sameHost[max(slices.IndexFunc(sameHost, isVisible), 0)]
		if !isImported && representsHost {
			b.recordOmission(listeners, svc)
		}
	}
}

func (b *importer) rulesOf(l *EgressListener) egressRules {
	rules := egressRules{l, parseEgressHosts(l.Spec.GetHosts(), b.ns, b.view.Behaviours.EgressExclusions), map[string][]destination{}}
	for _, vs := range l.VirtualServices {
		for _, d := range b.virtualServices.destinationsOf(vs, b.ns) {
			rules.destinations[d.host] = append(rules.destinations[d.host], d)
		}
	}
	return rules
}

// recordOmission prefers the last listener that can carry the service, because only the last one can be for all ports.
func (b *importer) recordOmission(listeners []egressRules, svc *mesh.Service) {
	var deciding *egressRules
	for i := range listeners {
		l := &listeners[i]
		if l.MatchesPort() && svc.Port(int(l.Spec.GetPort().GetNumber())) == nil {
			continue
		}
		if l.asksFor(svc) {
			return
		}
		deciding = l
	}
	onOtherPort := slices.IndexFunc(listeners, func(l egressRules) bool { return l.asksFor(svc) })
	switch {
	case deciding == nil && onOtherPort >= 0:
		b.recordOtherPort(listeners[onOtherPort].EgressListener, svc)
	case deciding == nil:
		b.turnAway(listeners[0].EgressListener, svc, "SC-12", "sidecar-egress-port",
			"the Sidecar does not import the service, and has no egress listener for any of its ports")
	case deciding.hosts.excluded(svc.Host, svc.Namespace):
		b.recordExcluded(deciding.EgressListener, svc)
	default:
		b.recordUnmatched(deciding.EgressListener, svc)
	}
}

// asksFor reports whether the listener names a service in its hosts (SC-9), or has a route to one of its ports (SC-16, SC-18).
func (l *egressRules) asksFor(svc *mesh.Service) bool {
	isNamed := l.hosts.matches(svc) && !l.hosts.excluded(svc.Host, svc.Namespace)
	hasPort := func(d destination) bool { return l.MatchesPort() || destinationPorts(svc, d) != nil }
	return isNamed || slices.ContainsFunc(l.destinations[svc.Host], hasPort)
}
