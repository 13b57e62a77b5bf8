package envoycheck

import (
	"fmt"
	"net/netip"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

func checkRange(r *corev3.CidrRange) *Problem {
	if _, err := netip.ParseAddr(r.GetAddressPrefix()); err != nil && r.GetAddressPrefix() != "" { // the API rejects an empty one
		return problemf("", "the address_prefix %q is not an IP address", r.GetAddressPrefix())
	}
	return nil
}

// AddressConflicts returns a problem for each of the added listeners that has the address of another listener.
// Envoy loads the listeners that EnvoyFilters add last, so it keeps the others (Envoy listener_manager_impl.cc).
func AddressConflicts(listeners []*listenerv3.Listener, isAdded func(name string) bool) map[string]*Problem {
	owners, problems := map[string]string{}, map[string]*Problem{}
	for _, added := range []bool{false, true} {
		for _, l := range listeners {
			socket := l.GetAddress().GetSocketAddress()
			if socket.GetPortValue() == 0 || isAdded(l.GetName()) != added {
				continue
			}
			address := fmt.Sprintf("%s %s:%d", socket.GetProtocol(), socket.GetAddress(), socket.GetPortValue())
			if owner := owners[address]; owner == "" {
				owners[address] = l.GetName()
			} else if added && owner != l.GetName() {
				problems[l.GetName()] = problemf("", "listener %s already has the address %s", owner, address)
			}
		}
	}
	return problems
}
