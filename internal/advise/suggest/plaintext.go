package suggest

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// findPlaintext reports new plaintext from an unknown client. Passthrough traffic looks like that to a server in PERMISSIVE mode.
func (s *signFinder) findPlaintext(scoped []*target) {
	servers := map[string]PlaintextServer{} // by host
	deniedSince := map[string]string{}
	for _, r := range s.traffic.Records() {
		if !r.DestinationOnly || r.Namespace+"/"+r.Workloads[0] != traffic.UnknownClient {
			continue
		}
		use := s.dependencies.Coverage().Use(&r)
		isExplained := slices.ContainsFunc(s.report.Missing, func(m MissingHost) bool { return slices.Contains(use.Hosts, m.Host) })
		if !use.Plaintext || isExplained {
			continue
		}
		omitting := slices.DeleteFunc(slices.Clone(scoped), func(t *target) bool {
			isImported := func(host string) bool { return t.scopes[0].Service(host) != nil }
			return t.scopes[0].View.ServicesByHost(r.Host) == nil || slices.ContainsFunc(use.Hosts, isImported)
		})
		isNew := slices.ContainsFunc(omitting, func(t *target) bool {
			return slices.ContainsFunc(t.clients, func(c *client) bool { return c.beganRecently(use.Age) })
		})
		since := ""
		if use.Activity.Failed&lastDay != 0 && !s.isLogged(r.Host) {
			since = s.checkDenial(&r, omitting)
		}
		deniedSince[r.Host] = cmp.Or(deniedSince[r.Host], since)
		lacksClient := since != ""
		if lacksClient || isNew {
			namespace := omitting[0].scopes[0].View.ServicesByHost(r.Host)[0].Namespace
			servers[r.Host] = PlaintextServer{namespace, r.Host, lacksClient || servers[r.Host].Denied}
		}
	}
	signs := s.report.Signs
	signs.Plaintext = sortedKeys(servers)
	for _, host := range signs.Plaintext {
		signs.PlaintextServers = append(signs.PlaintextServers, servers[host])
		change := "receive plaintext from an unknown client in the last 7 days"
		if servers[host].Denied {
			change = "deny plaintext from an unknown client" + sinceText(deniedSince[host])
		}
		text := host + " began to " + change + ". The client's Sidecar might omit this host."
		s.warnf("%s", text)
		if servers[host].Denied && s.CheckOnly {
			s.block(UnnamedHostGap, result.Ref{}, text)
		}
	}
}

// isLogged reports whether a log identifies a client that still sends passthrough traffic to a host.
func (s *signFinder) isLogged(host string) bool {
	return slices.ContainsFunc(s.dependencies.Observations(), func(o dependency.Observation) bool {
		isCurrent := o.Logged && o.Passthrough && o.Quiet <= 2*timeline.Day
		return isCurrent && slices.ContainsFunc(o.Records, func(r dependency.Record) bool { return r.Host == host })
	})
}

// suspect is a client whose Sidecar omits a server that began to deny plaintext.
type suspect struct {
	*target
	client  *client
	failure // the denial
}

// checkDenial reports the clients that might send the plaintext which a server denies. If there must be one, but the metrics show none,
// it returns the date on which the denial began. A passthrough connection is counted only when it closes, so a client can lack a series.
func (s *signFinder) checkDenial(r *traffic.Record, omitting []*target) (since string) {
	h := s.dependencies.Coverage().History(r)
	var suspects []suspect
	for _, t := range omitting {
		for _, c := range t.clients {
			days := s.daysOf(t, c)
			days.inherited = timeline.Set{}
			f := days.latestFailure(h)
			if f.isNew && c.coverage.Age >= f.age {
				suspects = append(suspects, suspect{t, c, f})
			}
		}
	}
	if len(suspects) == 0 || s.findDeniedClients(r.Host, suspects) {
		return ""
	}
	sent := sentTraffic{destination: r.Host, end: s.end}
	for _, t := range omitting {
		entry, found := ignore.Find(t.applied.Annotations[result.IgnoreAnnotation], traffic.UnknownClient, r.Host, 0, sent.end)
		if found {
			s.addAcknowledged(AcknowledgedTraffic{s.findingOf(t, traffic.UnknownClient), r.Host, entry.Reason})
			return ""
		}
	}
	s.offerAnnotation(suspects[0].target, s.findingOf(suspects[0].target, traffic.UnknownClient), traffic.UnknownClient, sent)
	return suspects[0].since
}

// findDeniedClients reports the possible senders of the plaintext that a server denies. They get a response, so their metrics look
// healthy. Clients whose passthrough traffic is new are the more likely senders.
func (s *signFinder) findDeniedClients(host string, suspects []suspect) (found bool) {
	var newSenders, others []suspect
	for _, one := range suspects {
		c := one.client
		observed, _ := s.usableLogs(c, s.passthrough[c])
		_, isAcknowledged := one.acknowledgment(c, s.currentUnknown())
		i := slices.IndexFunc(observed, func(o dependency.Observation) bool {
			return isUnnamedSeries(o) && sentDays(&o)&lastDay != 0
		})
		switch {
		case i < 0, isExplained(c, &observed[i], one.age, observed):
		case isAcknowledged && observed[i].Age != one.age: // its entry must not hide the outage of another client
			others = append(others, one)
		case observed[i].Age == one.age, c.beganRecently(observed[i].Age):
			newSenders = append(newSenders, one)
		default:
			others = append(others, one)
		}
	}
	if len(newSenders) == 0 {
		newSenders = others
	}
	for _, one := range newSenders {
		s.addUnnamed(one.target, one.client, UnnamedTraffic{DeniedBy: host, Since: one.since}, s.currentUnknown())
	}
	return len(newSenders) > 0
}
