package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// checkAddress reports a logged address that an omitted host might have. A proxy without a listener for the port logs no name.
func (s *signFinder) checkAddress(t *target, c *client, line *dependency.Observation, observed []dependency.Observation) {
	if line.Quiet >= dependency.EndedAfter {
		return
	}
	candidates := s.imports.Candidates(c.samples[0], s.base.scopeOf(c.samples[0]), line)
	if len(candidates) == 0 {
		return
	}
	u := UnnamedTraffic{Address: withPort(line.Host, line.Port)}
	u.needsCluster = slices.ContainsFunc(candidates, func(one dependency.Candidate) bool { return one.InCluster })
	state := failing // traffic to a Service loses mutual TLS even if it is answered
	if !u.needsCluster {
		state = s.stateOfLine(t, c, line, observed)
	}
	var acknowledged []AcknowledgedTraffic
	for _, one := range candidates {
		entry, found := t.acknowledgment(c, sentTraffic{one.Host, line.Port, line.End, line.Quiet})
		if found {
			acknowledged = append(acknowledged, AcknowledgedTraffic{s.findingOf(t, c.id()), withPort(one.Host, line.Port), entry.Reason})
		} else {
			u.Candidates = append(u.Candidates, one.Host)
		}
	}
	sent := sentTraffic{line.Host, line.Port, line.End, line.Quiet}
	_, hasOwnEntry := t.acknowledgment(c, sent)
	anyAddress := s.currentUnknown()
	anyAddress.port = line.Port
	_, ignoresUnknown := t.acknowledgment(c, anyAddress)
	countsAsUnknown := !hasOwnEntry && !u.needsCluster
	switch {
	case state == dormant:
	case len(u.Candidates) == 0:
		s.addAcknowledged(acknowledged[0])
	case ignoresUnknown && countsAsUnknown:
		s.addUnnamed(t, c, u, anyAddress)
	case state == usual && !hasOwnEntry:
		s.warnf("Connections from %s to %s fail, and %s might have that address. The check ignores this failure, "+
			"because it is older than the client's Sidecar.", c.id(), u.Address, examples(u.Candidates))
	case countsAsUnknown && s.hasAddressEntry(t, c, line.Port): // a host behind a CDN or a cloud load balancer changes its address
		s.addUnnamed(t, c, u, anyAddress)
	default:
		s.addUnnamed(t, c, u, sent)
	}
}

// stateOfLine returns failing for an outage, usual for an old failure, and otherwise dormant. The metrics decide if they show a failure.
func (s *signFinder) stateOfLine(t *target, c *client, line *dependency.Observation, observed []dependency.Observation) passthroughState {
	if !isCurrentFailure(*line) {
		return dormant
	}
	mightBeNew := slices.ContainsFunc(observed, func(other dependency.Observation) bool { return mightBeOlderFailure(&other, line) })
	for i := range observed {
		series := &observed[i]
		if !isUnnamedSeries(*series) || series.BlackHole != line.LoggedBlackHole {
			continue
		}
		state, _ := s.stateOf(t, c, series)
		sent := sentDays(series)
		failsToday := series.Activity.Failed&lastDay != 0 || series.BlackHole && sent&lastDay != 0
		switch {
		case state == failing, state == suspicious, failsToday && mightBeNew:
			return failing
		case failsToday:
			return usual
		case sent&lastDay == 0 && sent&lastTwoDays != 0:
			return dormant
		}
	}
	isRefused := !line.ResponseUnknown && !line.Undated
	if line.Quiet < timeline.Day && (line.LoggedBlackHole || isRefused) {
		return failing
	}
	return dormant
}

// isCurrentFailure reports a log line that can belong to a failure on the last day. Days and log times can differ by up to a day.
func isCurrentFailure(o dependency.Observation) bool {
	return namesDestination(o) && !o.Answered && o.Idle <= 2*timeline.Day
}

// mightBeOlderFailure reports whether another destination can account for the old failure in the metrics, so that a line might be new.
// The addresses of one host share a port, and either fail together or replace each other.
func mightBeOlderFailure(other, line *dependency.Observation) bool {
	if !isCurrentFailure(*other) || other.LoggedBlackHole != line.LoggedBlackHole {
		return false
	}
	return other.Port != line.Port || other.Age-line.Age >= timeline.Day && other.Idle < line.Age
}
