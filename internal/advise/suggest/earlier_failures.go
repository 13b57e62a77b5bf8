package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

const earlierFailureReason = "failed before this Sidecar existed"

// earlierFailures is the traffic that fails although no Sidecar hides its host. Once the data begins after the creation of a Sidecar,
// only an acknowledgment can tell the daily check that such a failure is no outage.
type earlierFailures struct {
	ofClient map[*client][]ignore.Entry
	// denying are the servers that deny plaintext from an unknown client.
	denying []*mesh.Service
	// revised has the replacements for the entries of earlier runs. An entry whose failure has ended has none.
	revised entryRevisions
}

// findEarlierFailures covers the selected targets. all also has those of the other namespaces.
func (s *signFinder) findEarlierFailures(all []*target) earlierFailures {
	found := earlierFailures{ofClient: map[*client][]ignore.Entry{}}
	for _, t := range s.targets {
		if t.isScoped() {
			continue
		}
		for _, c := range t.clients {
			for _, destination := range s.failingDestinations(t, c) {
				found.ofClient[c] = append(found.ofClient[c], ignore.Entry{Client: c.id(), Destination: destination, Reason: earlierFailureReason})
			}
		}
	}
	found.denying = s.findDenyingServers(all)
	found.revised = s.reviseOwnEntries()
	s.report.revised = found.revised
	return found
}

// isOngoing is false for a failure that has ended. An acknowledgment of that would only hide later outages.
func (f failure) isOngoing() bool { return f.continues || f.recurs }

// failingDestinations returns ignore.Unknown if a client's traffic without a host keeps failing. If the logs have the failures,
// it returns one destination for each of their ports, so that the check still reports the addresses on other ports.
func (s *signFinder) failingDestinations(t *target, c *client) []string {
	isFailing := func(o dependency.Observation) bool {
		return isUnnamedSeries(o) && s.daysOf(t, c).latestFailure(s.dependencies.Coverage().History(o.Record)).isOngoing()
	}
	if !slices.ContainsFunc(s.passthrough[c], isFailing) {
		return nil
	}
	if ports := s.failingPorts(c); len(ports) > 0 {
		return ports
	}
	return []string{ignore.Unknown}
}

// failingPorts returns a destination for each port on which a client's logs show a current failure.
func (s *signFinder) failingPorts(c *client) (destinations []string) {
	for _, line := range s.passthrough[c] {
		if isCurrentFailure(line) && line.Port != 0 {
			destinations = append(destinations, withPort(ignore.Unknown, line.Port))
		}
	}
	slices.Sort(destinations)
	return slices.Compact(destinations)
}

// findDenyingServers omits a server that an existing Sidecar hides, because that Sidecar might be the cause.
func (s *signFinder) findDenyingServers(all []*target) (services []*mesh.Service) {
	scoped := slices.DeleteFunc(slices.Clone(all), func(t *target) bool { return !t.isScoped() })
	for _, r := range s.traffic.Records() {
		if !isFromUnknownClient(&r) {
			continue
		}
		if !s.latestDenial(&r).isOngoing() || len(omittingServer(scoped, &r, s.dependencies.Coverage().Use(&r).Hosts)) > 0 {
			continue
		}
		for _, view := range s.views {
			services = append(services, view.ServicesByHost(r.Host)...)
		}
	}
	return services
}

func (s *signFinder) latestDenial(r *traffic.Record) failure {
	h := s.dependencies.Coverage().History(r)
	days := clientDays{observed: timeline.Between(h.Sent.Union(h.Failed).Start(), h.End)}
	return days.latestFailure(h)
}

// acknowledge gives a new Sidecar the entries of its clients from the Sidecars that apply to them today, and those for earlier failures.
func (d *draft) acknowledge(earlier earlierFailures) {
	t := d.target
	if t.applied != nil && t.applied.Key() == d.sidecar.Key() {
		return
	}
	entries := t.entriesOf(d.clients)
	if d.sidecar.Spec.GetWorkloadSelector() == nil {
		for _, canary := range t.canaries {
			entries = append(entries, canary.entriesOf(canary.clients)...)
		}
	}
	entries = ignore.Parse(earlier.revised.apply(ignore.Append("", entries...)))
	inherited := len(entries)
	if !d.addOnly {
		for _, c := range d.clients {
			entries = append(entries, earlier.ofClient[c]...)
		}
		for _, svc := range earlier.denying {
			if !t.lists(&d.sidecar, entry{svc.Namespace, svc.Host}) {
				entries = append(entries, ignore.Entry{Client: traffic.UnknownClient, Destination: svc.Host, Reason: earlierFailureReason})
			}
		}
	}
	annotation := ""
	for i, e := range entries {
		isSame := func(other ignore.Entry) bool {
			return other.Client == e.Client && other.Destination == e.Destination && other.Until.Equal(e.Until)
		}
		if slices.ContainsFunc(entries[:i], isSame) {
			continue
		}
		annotation = ignore.Append(annotation, e)
		if i >= inherited {
			d.silenced = append(d.silenced, e)
		}
	}
	if annotation != "" {
		d.sidecar.Annotations = map[string]string{result.IgnoreAnnotation: annotation}
	}
}

// entriesOf returns the acknowledgments of some clients in the Sidecar that applies to the target.
func (t *target) entriesOf(clients []*client) []ignore.Entry {
	if t.applied == nil {
		return nil
	}
	return slices.DeleteFunc(ignore.Parse(t.applied.Annotations[result.IgnoreAnnotation]), func(e ignore.Entry) bool {
		return !slices.ContainsFunc(clients, func(c *client) bool { return slices.Contains(c.names(), e.Client) })
	})
}
