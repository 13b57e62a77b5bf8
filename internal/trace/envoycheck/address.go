package envoycheck

import (
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

func checkRange(r *corev3.CidrRange) *Problem {
	if _, err := netip.ParseAddr(r.GetAddressPrefix()); err != nil && r.GetAddressPrefix() != "" { // the API rejects an empty one
		return problemf("", "the address_prefix %q is not an IP address", r.GetAddressPrefix())
	}
	return nil
}

// socket is the address of a listener.
type socket struct {
	protocol corev3.SocketAddress_Protocol
	address  string
	port     uint32
}

func socketOf(l *listenerv3.Listener) socket {
	s := l.GetAddress().GetSocketAddress()
	return socket{s.GetProtocol(), s.GetAddress(), s.GetPortValue()}
}

// AddressConflicts returns a problem for each listener that has the address of another one (Envoy listener_manager_impl.cc).
// It blames those that EnvoyFilters add, which Envoy loads last, and otherwise those of services. own has the proxy's own
// listeners, such as virtualOutbound. istiod names the others after their addresses, so those cannot conflict with each other.
func AddressConflicts(listeners, own []*listenerv3.Listener, isAdded func(name string) bool) map[string]*Problem {
	problems := map[string]*Problem{}
	owners := map[socket]string{}
	for _, l := range own {
		owners[socketOf(l)] = l.GetName()
	}
	hasAdded := slices.ContainsFunc(listeners, func(l *listenerv3.Listener) bool { return isAdded(l.GetName()) })
	for _, added := range []bool{false, true} {
		if added && !hasAdded {
			break
		}
		for _, l := range listeners {
			at := socketOf(l)
			if at.port == 0 || isAdded(l.GetName()) != added {
				continue
			}
			switch owner := owners[at]; {
			case owner == "" && hasAdded:
				owners[at] = l.GetName()
			case owner != "" && owner != l.GetName():
				problem := problemf("", "listener %s already has the address %s %s:%d", owner, at.protocol, at.address, at.port)
				problem.TakesOwnAddress = !added
				problems[l.GetName()] = problem
			}
		}
	}
	return problems
}

// NameConflicts returns a problem for each name that several listeners have (Envoy lds_api.cc).
func NameConflicts(listeners []*listenerv3.Listener) map[string]*Problem {
	problems := map[string]*Problem{}
	seen := make(map[string]bool, len(listeners))
	for _, l := range listeners {
		name := l.GetName()
		if seen[name] && name != "" {
			problems[name] = problemf("", "several listeners have the name %s", name)
		}
		seen[name] = true
	}
	return problems
}
