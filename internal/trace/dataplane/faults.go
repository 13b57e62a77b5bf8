package dataplane

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// stage is a check that a request must pass. A request that fails one has passed all earlier ones.
type stage int

const (
	routing stage = iota // everything before a proxy selects a cluster
	serviceExists
	portExists
	clusterExists
	hasEndpoints
	connecting
	handshake
	authorization
	passedAll
)

func (p *Path) failedStage() stage {
	switch last, reason := p.Last(), p.Outcome.Reason; {
	case !p.Outcome.Failed():
		return passedAll
	case reason == NoCluster && p.BackendService() == nil:
		return serviceExists
	case reason == NoCluster && p.BackendPort() == nil, reason == NoServicePort:
		return portExists
	case reason == NoCluster:
		return clusterExists
	case reason == NoHealthyUpstream, reason == NoEndpoints, reason == NoLocalEndpoints, reason == EndpointNotResolved:
		return hasEndpoints
	case last.Hop != Container && (last.Flow.Via != calls.Inbound || last.Flow.At.relays()):
		return routing
	case last.Block != nil, last.Startup != nil, last.Hop == CrossCluster:
		return connecting
	case reason == DeniedByPolicy && !last.Authorization.RequiresMTLS(), reason == InvalidToken, reason == AuthorizerFailed,
		reason == CalloutFailed:
		return authorization
	}
	return handshake
}

// routers returns the steps in which a proxy selected a backend.
func (p *Path) routers() []*Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), func(s *Step) bool { return s.Backend().Host == "" })
}

// IsDenied reports whether access control ends a path. That is usually intended.
func (p *Path) IsDenied() bool {
	return slices.Contains([]Reason{DeniedByPolicy, InvalidToken, BlockedByNetworkPolicy}, p.Outcome.Reason) ||
		p.Outcome.Reason == NoFilterChain && p.Last().Flow.Origin == nil
}

// IsWithdrawn reports whether the destination is not offered to the client. Withdrawing one that did not work is a cleanup.
func (p *Path) IsWithdrawn() bool {
	if p.Steps[0].Object.Kind == "ServiceEntry" && p.reachesGateway(p.Backend().Host) {
		return false // the client's route still needs the egress gateway
	}
	reasons := []Reason{NoSuchHost, NoServicePort, NotExposed, NoGateway, NoListener, NoRoute, DirectResponse, RegistryOnly}
	return slices.Contains(reasons, p.Outcome.Reason) || p.Outcome.Reason == NoFilterChain && p.Backend().Host == ""
}

// NewFault examines a request that fails in both meshes. It returns a path in the head that fails a check which the request passes
// in the base, or nil. A repair that only lets the request reach another old fault gives nil, and so does a second denial.
func NewFault(base *Network, before []Path, head *Network, after []Path) *Path {
	if start := before[0].Steps[0].Flow; start.From != nil {
		if svc := base.serviceOfHost(start.From, start.Request.Host); svc != nil && svc.Port(start.Request.Port) == nil {
			return nil // no client uses a port that the Service lacks, although istiod routes port 80 for every VirtualService
		}
	}
	fault := newFault(base, before, head, after)
	if old := Worst(before); fault == nil && (old.Outcome.Reason == FaultInjected || old.DeniedByGateway() || old.blockedBehindGateway()) {
		fault = newFault(base, base.pastFilters(before), head, head.pastFilters(after))
		if fault != nil && old.IsDenied() && fault.IsDenied() {
			return nil
		}
	}
	return fault
}

func newFault(base *Network, before []Path, head *Network, after []Path) *Path {
	for i := range after {
		p := &after[i]
		if !p.Outcome.Failed() && p.Outcome.Reason != UndeclaredPort || p.IsWithdrawn() {
			continue
		}
		earlier := slices.DeleteFunc(slices.Clone(before), func(old Path) bool { return old.Backend() != p.Backend() })
		if len(earlier) == 0 {
			earlier = before
		}
		if p.failsBefore(earlier) || p.leavesDeclaredPort(earlier) {
			return p
		}
		old := p.counterpartIn(earlier)
		if !old.Outcome.Failed() || old.IsWithdrawn() || old.IsDenied() && old.Last().Flow.Destination == p.Last().Flow.Destination ||
			old.Backend().Host != p.Backend().Host {
			continue
		}
		if hidden := hiddenFault(base, old, head, p, routing); hidden != nil {
			return hidden
		}
	}
	return nil
}

// counterpartIn returns the path that fails like p at the same address, or else the worst one.
// The endpoints of a Service can have different old faults, as in two clusters, and one must not count as new behind another.
func (p *Path) counterpartIn(others []Path) *Path {
	for i := range others {
		other := &others[i]
		failsAlike := other.Outcome.Failed() && other.Outcome.Reason == p.Outcome.Reason
		if failsAlike && other.Last().Flow.Destination == p.Last().Flow.Destination {
			return other
		}
	}
	return Worst(others)
}

// SecondFault examines a request that starts to fail before it leaves a proxy. It returns why the request would still fail
// at its destination if that were repaired, or "".
func SecondFault(base *Network, before *Path, head *Network, after *Path) Reason {
	if after.failedStage() > hasEndpoints || before.Backend().Host != after.Backend().Host {
		return ""
	}
	if hidden := hiddenFault(base, before, head, after, connecting); hidden != nil {
		return hidden.Outcome.Reason
	}
	return ""
}

// hiddenFault returns a detour of p that fails a check, from the given stage on, which the same detour of old passes. It can be nil.
func hiddenFault(base *Network, old *Path, head *Network, p *Path, from stage) *Path {
	was, is := base.detours(old, p.Backend().Port), head.detours(p, p.Backend().Port)
	for kind := range is {
		if was[kind] == nil || is[kind] == nil || Worst(is[kind]).failedStage() < from {
			continue
		}
		hidden := Worst(is[kind])
		dependsOnTLS := hidden.failedStage() == handshake || hidden.Last().Flow.At.IsGateway() && hidden.failedStage() == routing
		if hidden.leavesDeclaredPort(was[kind]) || !old.IsDenied() && (kind <= viaCluster || !dependsOnTLS) && hidden.failsBefore(was[kind]) {
			return hidden
		}
	}
	return nil
}

// leavesDeclaredPort reports whether p reaches a port that no container declares, while all other paths reach a declared one.
func (p *Path) leavesDeclaredPort(others []Path) bool {
	return p.Outcome.Reason == UndeclaredPort && !slices.ContainsFunc(others, func(other Path) bool {
		return other.Outcome.ContainerPort == 0 || other.Outcome.Reason == UndeclaredPort
	})
}

// failsBefore reports whether all other paths pass the check that p fails.
func (p *Path) failsBefore(others []Path) bool {
	return !slices.ContainsFunc(others, func(other Path) bool {
		if host := p.Backend().Host; p.reachesGateway(host) != other.reachesGateway(host) && p.failedStage() <= hasEndpoints {
			return p.reachesGateway(host)
		}
		return other.Outcome.Fate == Unknown || other.failedStage() <= p.failedStage() || other.IsDenied() && p.IsDenied() ||
			other.IsWithdrawn() || len(other.routers()) < len(p.routers()) // each proxy starts the checks again
	})
}

// reachesGateway reports whether a route has led a request for another host to the gateway with this one, such as an egress gateway.
func (p *Path) reachesGateway(host string) bool {
	return p.Steps[0].Flow.Request.Host != host && slices.ContainsFunc(p.Steps, func(s *Step) bool {
		return s.Envoy != nil && s.Flow.At.IsGateway() && s.Flow.Origin != nil && s.Flow.Origin.Backend().Host == host
	})
}
