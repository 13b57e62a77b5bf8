package traffic

import (
	"slices"
	"strings"
)

// Unregistered is the host to pass to Called for any destination that is not in the service registry.
const Unregistered = "*"

// Called reports whether one of the workloads ("namespace/name") was observed sending traffic to a host.
// The host is a full hostname, a wildcard such as *.example.com, or Unregistered.
func (s *Seen) Called(host string, workloads []string) bool {
	called := false
	s.eachDestination(host, workloads, func(string, destination) { called = true })
	return called
}

// Unseen reports whether a client without a proxy might have sent traffic to a host.
// Only servers report such traffic, with an unknown source.
func (s *Seen) Unseen(host string) bool {
	return !s.serverReports || s.Called(host, []string{UnknownClient})
}

// ClientNames returns the names under which Calls can list a workload ("namespace/name").
func ClientNames(workload string) []string {
	slash := max(0, strings.IndexByte(workload, '/'))
	if end := slash + 1 + maxNamePrefix; len(workload) > end {
		return []string{workload, workload[slash:], workload[:end], workload[slash:end]}
	}
	return []string{workload, workload[slash:]}
}

// matches reports whether a destination, as named by a client in the namespace, is the host.
func (s *Seen) matches(to destination, namespace, host string) bool {
	if host == Unregistered {
		return s.isUnregistered(to, namespace)
	}
	if suffix, ok := strings.CutPrefix(host, "*"); ok && strings.HasSuffix(to.host, suffix) {
		return to.host == host || !slices.ContainsFunc(s.head.services[to.host], to.servedFor(namespace))
	}
	if suffix, ok := strings.CutPrefix(to.host, "*"); ok {
		return strings.HasSuffix(host, suffix)
	}
	if to.host == host || slices.Contains(s.base.aliases[shortName(to.host)], host) {
		return true
	}
	service, observed := shortName(host), shortName(to.host)
	if service == host {
		return false
	}
	// DNS resolves NAME in the client's namespace. POD.NAME is a member of a headless Service.
	return withinService(observed, service) || withinService(observed+"."+namespace, service) && s.base.services[observed] == nil ||
		strings.Contains(observed, ".") && withinService(service, observed)
}

func withinService(name, service string) bool {
	_, parent, _ := strings.Cut(name, ".")
	return name == service || parent == service
}

// isUnregistered reports whether traffic relies on passthrough both before and after the change.
func (s *Seen) isUnregistered(to destination, namespace string) bool {
	if s.base.serves(to, namespace) {
		return to.passthrough // for example, because a Sidecar hides the service
	}
	// A Service that the proxy knew is registered, even if its manifest is in another repository.
	return !s.head.serves(to, namespace) && (to.passthrough || shortName(to.host) == to.host)
}

// shortName reduces the hostname of a Service to NAME.NAMESPACE, and leaves other hosts unchanged.
func shortName(host string) string {
	short, _, _ := strings.Cut(host, ".svc.")
	return strings.TrimSuffix(short, ".svc")
}

// PossibleClients returns a function that lists the clients for which Called can be true for a host, by the names that Calls uses.
// It can list more, but spares callers a test of every client for every host. The host must not be a wildcard.
func (s *Seen) PossibleClients() func(host string) []string {
	// Two names match only if the first label of one is the first or second label of the other.
	byFirst, bySecond := map[string][]string{}, map[string][]string{}
	add := func(client string, destinations map[destination]bool) {
		for to := range destinations {
			for _, name := range append([]string{to.host}, s.base.aliases[shortName(to.host)]...) {
				first, second := leadingLabels(name)
				byFirst[first], bySecond[second] = append(byFirst[first], client), append(bySecond[second], client)
			}
		}
	}
	for client, destinations := range s.byClient {
		add(client, destinations)
	}
	for workload, names := range s.otherNames {
		for _, name := range names {
			add(workload, s.byClient[name])
		}
	}
	return func(host string) []string {
		first, second := leadingLabels(strings.ToLower(host))
		return slices.Concat(byFirst[first], byFirst[second], bySecond[first], byFirst["*"])
	}
}

func leadingLabels(name string) (first, second string) {
	if strings.HasPrefix(name, "*") {
		return "*", ""
	}
	first, rest, _ := strings.Cut(name, ".")
	second, _, _ = strings.Cut(rest, ".")
	return first, second
}
