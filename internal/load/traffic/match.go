package traffic

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// Unregistered is the host to pass to Called for any destination that is not in the service registry.
const Unregistered = "*"

// Called reports whether one of the workloads ("namespace/name") was observed sending traffic to a host.
// The host is a full hostname, a wildcard such as *.example.com, or Unregistered.
func (s *Seen) Called(host string, workloads []string) bool {
	called := false
	s.eachDestination(host, workloads, func(*Record) { called = true })
	return called
}

// Unseen reports whether a client without a proxy might have sent traffic to a host.
// Only servers report such traffic, with an unknown source.
func (s *Seen) Unseen(host string) bool {
	return !s.serverReports || s.coverage != nil && s.coverage.OmitsServer(host) || s.Called(host, []string{UnknownClient})
}

// ClientNames returns the names under which Calls can list a workload ("namespace/name").
func ClientNames(workload string) []string { return naming.Spellings(workload) }

// reaches reports whether the record at a position might be traffic to a host, from a client in the namespace.
func (s *Seen) reaches(position int, namespace, host string) bool {
	r := &s.records[position]
	return slices.ContainsFunc(s.hosts[position], func(name string) bool {
		return s.matches(destination{name, r.Port, r.Passthrough}, namespace, host)
	})
}

// reachTest is like reaches, for many hosts. It resolves the record's names only once.
func (s *Seen) reachTest(position int, namespace string) func(host string) bool {
	r := &s.records[position]
	var resolved []*naming.Destination
	for _, name := range s.hosts[position] {
		resolved = append(resolved, s.base.resolve(destination{name, r.Port, r.Passthrough}, namespace))
	}
	return func(host string) bool {
		if host == Unregistered || hostname.IsWildcard(host) {
			return s.reaches(position, namespace, host)
		}
		return slices.ContainsFunc(resolved, func(d *naming.Destination) bool { return d.Includes(host) })
	}
}

// matches reports whether a destination, as named by a client in the namespace, is the host.
func (s *Seen) matches(to destination, namespace, host string) bool {
	if host == Unregistered {
		return s.isUnregistered(to, namespace)
	}
	if hostname.IsWildcard(host) { // the change can move the traffic between the wildcard and a more specific host
		return s.head.resolve(to, namespace).Includes(host) || isIP(to.host) && s.base.resolve(to, namespace).Includes(host)
	}
	return s.base.resolve(to, namespace).Includes(host)
}

// isUnregistered reports whether traffic relies on passthrough both before and after the change.
func (s *Seen) isUnregistered(to destination, namespace string) bool {
	if s.base.serves(to, namespace) {
		return to.passthrough // for example, because a Sidecar hides the service
	}
	// A Service that the proxy knew is registered, even if its manifest is in another repository.
	return !s.head.serves(to, namespace) && (to.passthrough || naming.ShortName(to.host) == to.host)
}
