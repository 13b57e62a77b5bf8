package suggest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// An entry for an earlier failure also hides its client's later outages, so it must end with that failure.

// entryRevisions has the destinations that replace an entry's, by its client and destination.
type entryRevisions map[[2]string][]string

// isOwnEntry is false once a user has edited the entry's reason, or added a date.
func isOwnEntry(e ignore.Entry) bool { return e.Reason == earlierFailureReason && e.Until.IsZero() }

// apply returns the new value of a Sidecar's annotation.
func (r entryRevisions) apply(annotation string) string {
	for _, e := range ignore.Parse(annotation) {
		destinations, isRevised := r[[2]string{e.Client, e.Destination}]
		if !isRevised || !isOwnEntry(e) {
			continue
		}
		rest := ignore.Remove(annotation, e)
		if rest == annotation { // it was reformatted
			continue
		}
		annotation = rest
		for _, e.Destination = range destinations {
			annotation = ignore.Append(annotation, e)
		}
	}
	return annotation
}

// Revise returns a Sidecar's annotation without the generated entries whose failures have ended.
func (c Comments) Revise(annotation string) string { return c.report.revised.apply(annotation) }

// mightReturn is true until a failure has paused for a week.
func (f failure) mightReturn() bool { return f.isOngoing() || f.age > 0 && f.idle < timeline.Week }

// reviseOwnEntries finds the generated entries that cover more than the failures in the data.
func (s *signFinder) reviseOwnEntries() entryRevisions {
	revised := entryRevisions{}
	if s.AddOnly || s.StaleDays > 0 || s.traffic.Expired() {
		return revised
	}
	entries := map[string][]ignore.Entry{} // by namespace
	for _, sidecar := range s.config().Sidecars {
		entries[sidecar.Namespace] = append(entries[sidecar.Namespace], ignore.Parse(sidecar.Annotations[result.IgnoreAnnotation])...)
	}
	for _, t := range s.targets {
		for _, e := range entries[t.namespace] {
			if !isOwnEntry(e) {
				continue
			}
			if needed := s.neededDestinations(t, e); !slices.Contains(needed, e.Destination) {
				revised[[2]string{e.Client, e.Destination}] = needed
			}
		}
		if t.applied != nil && s.Destination == nil {
			s.warnOfOutdatedEntries(t.applied, revised)
		}
	}
	return revised
}

// neededDestinations returns the destinations that an entry must still cover. It keeps the entry unless a week of data shows its client.
func (s *signFinder) neededDestinations(t *target, e ignore.Entry) []string {
	unchanged := []string{e.Destination}
	isCovered := func(c *client) bool { return hasWeek(c.coverage) && !c.isStale() }
	if e.Client == traffic.UnknownClient {
		denies := func(r traffic.Record) bool {
			return r.Host == e.Destination && isFromUnknownClient(&r) && s.latestDenial(&r).mightReturn()
		}
		if !slices.ContainsFunc(t.clients, isCovered) || slices.ContainsFunc(s.traffic.Records(), denies) {
			return unchanged
		}
		return nil
	}
	i := slices.IndexFunc(t.clients, func(c *client) bool { return slices.Contains(c.names(), e.Client) })
	if i < 0 || !isCovered(t.clients[i]) {
		return unchanged
	}
	c := t.clients[i]
	mightFail := func(o dependency.Observation) bool {
		h := s.dependencies.Coverage().History(o.Record)
		if !o.Activity.Measured {
			h.Failed = h.Sent
		}
		return isUnnamedSeries(o) && (o.Undated || s.daysOf(t, c).latestFailure(h).mightReturn())
	}
	ports := s.failingPorts(c)
	_, isLogged := s.usableLogs(c, s.passthrough[c])
	switch {
	case len(ports) == 0 && !slices.ContainsFunc(s.passthrough[c], mightFail):
		return nil
	case len(ports) == 0:
		return unchanged
	case e.Destination == ignore.Unknown:
		return ports
	case isLogged && !slices.Contains(ports, e.Destination): // the entry would hide the other ports' failures in the metrics
		return nil
	}
	return unchanged
}

func (s *signFinder) warnOfOutdatedEntries(sidecar *sidecar, revised entryRevisions) {
	annotation := sidecar.Annotations[result.IgnoreAnnotation]
	if revised.apply(annotation) != annotation {
		s.remarkf("%s acknowledges failures that the traffic data no longer shows, which can hide a new outage. "+
			"To remove these entries, run suggest --update.", refText(sidecar.Ref()))
	}
}

// silenceWarnings name the clients whose failures a new Sidecar acknowledges.
func silenceWarnings(p *Proposal) (warnings []string) {
	for _, e := range p.silenced {
		failure := "traffic from " + e.Client + " to an unnamed host"
		if _, port, hasPort := strings.Cut(e.Destination, ":"); hasPort {
			failure += " on port " + port
		} else if e.Client == traffic.UnknownClient {
			failure = "plaintext from an unknown client to " + e.Destination
		}
		warnings = append(warnings, fmt.Sprintf("%s acknowledges %s, which already fails. The daily check ignores such failures "+
			"until --update removes the entry, a week after they end.", refText(p.Object), failure))
	}
	return warnings
}
