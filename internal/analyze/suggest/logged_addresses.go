package suggest

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/shared/timeline"
)

// checkAddress reports a logged address that an omitted host might have. A proxy without a listener for the port logs no name.
func (s *signFinder) checkAddress(t *target, c *client, line *dependency.Observation, observed []dependency.Observation) {
	address, err := netip.ParseAddr(line.Host)
	if err != nil || len(line.Records) > 0 || line.Quiet >= dependency.EndedAfter {
		return
	}
	candidates := s.imports.Candidates(c.samples[0], s.base.scopeOf(c.samples[0]), address, line.Port)
	sent := sentTraffic{line.Host, line.Port, line.End, line.Quiet}
	u := UnnamedTraffic{Address: withPort(line.Host, line.Port)}
	needsProxy := false
	for _, candidate := range candidates {
		if _, isAcknowledged := t.acknowledgment(c, sentTraffic{candidate.Host, line.Port, line.End, line.Quiet}); !isAcknowledged {
			u.Candidates = append(u.Candidates, candidate.Host)
			u.needsCluster = u.needsCluster || candidate.InCluster
			needsProxy = needsProxy || candidate.NeedsProxy
		}
	}
	slices.Sort(u.Candidates)
	switch {
	case u.needsCluster: // even answered traffic loses mutual TLS
	case len(u.Candidates) == 0, !s.isOutage(t, c, line, observed, needsProxy):
		return
	default:
		u.Unanswered = !line.ResponseUnknown
		_, hasOwnEntry := t.acknowledgment(c, sent)
		if _, ignoresUnknown := t.acknowledgment(c, s.currentUnknown()); ignoresUnknown && !hasOwnEntry {
			sent = s.currentUnknown()
		}
	}
	s.addUnnamed(t, c, u, sent)
}

// isOutage reports whether a log line shows a failure that is neither old nor over. The metrics decide if they show the failure.
func (s *signFinder) isOutage(t *target, c *client, line *dependency.Observation, observed []dependency.Observation, needsProxy bool) bool {
	if !isCurrentFailure(*line) {
		return false
	}
	for i := range observed {
		series := &observed[i]
		if !isUnnamedSeries(*series) || series.BlackHole != line.LoggedBlackHole {
			continue
		}
		state, _ := s.stateOf(t, c, series)
		sent := sentDays(series)
		switch {
		case state == failing, state == suspicious:
			return true
		case series.Activity.Failed&lastDay != 0, series.BlackHole && sent&lastDay != 0:
			return slices.ContainsFunc(observed, func(other dependency.Observation) bool { return mightBeOlderFailure(&other, line) })
		case sent&lastDay == 0 && sent&lastTwoDays != 0:
			return false
		}
	}
	// If the proxy only forwards the connection, an import cannot repair it.
	isRefused := needsProxy && !line.ResponseUnknown && !line.Undated
	return line.Quiet < timeline.Day && (line.LoggedBlackHole || isRefused)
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
