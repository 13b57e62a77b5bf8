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
		if !isFromUnknownClient(&r) {
			continue
		}
		use := s.dependencies.Coverage().Use(&r)
		isExplained := slices.ContainsFunc(s.report.Missing, func(m MissingHost) bool { return slices.Contains(use.Hosts, m.Host) })
		if !use.Plaintext || isExplained {
			continue
		}
		omitting := omittingServer(scoped, &r, use.Hosts)
		isNew := slices.ContainsFunc(omitting, func(t *target) bool {
			return slices.ContainsFunc(t.clients, func(c *client) bool { return c.beganRecently(use.Age) })
		})
		var denial *failure
		if use.Activity.Failed&lastDay != 0 && !s.isLogged(r.Host) {
			denial = s.checkDenial(&r, omitting)
		}
		lacksClient := denial != nil
		if lacksClient {
			deniedSince[r.Host] = cmp.Or(deniedSince[r.Host], denial.since)
		}
		if lacksClient || isNew {
			namespace := omitting[0].scopes[0].View.ServicesByHost(r.Host)[0].Namespace
			servers[r.Host] = PlaintextServer{namespace, r.Host, lacksClient || servers[r.Host].Denied}
		}
	}
	signs := s.report.Signs
	signs.Plaintext = sortedKeys(servers)
	for _, host := range signs.Plaintext {
		signs.PlaintextServers = append(signs.PlaintextServers, servers[host])
		change := "began to receive plaintext from an unknown client in the last 7 days"
		if servers[host].Denied {
			change = denialText(deniedSince[host]) + " plaintext from an unknown client" + sinceText(deniedSince[host])
		}
		text := host + " " + change + ". The client's Sidecar might omit this host."
		s.warnf("%s", text)
		if servers[host].Denied && s.CheckOnly {
			s.block(UnnamedHostGap, result.Ref{}, text)
		}
	}
}

func isFromUnknownClient(r *traffic.Record) bool {
	return r.DestinationOnly && r.Namespace+"/"+r.Workloads[0] == traffic.UnknownClient
}

// omittingServer returns the targets that import none of the hosts of a server's record.
func omittingServer(targets []*target, r *traffic.Record, hosts []string) []*target {
	return slices.DeleteFunc(slices.Clone(targets), func(t *target) bool {
		isImported := func(host string) bool { return t.scopes[0].Service(host) != nil }
		return t.scopes[0].View.ServicesByHost(r.Host) == nil || slices.ContainsFunc(hosts, isImported)
	})
}

// denialText is the verb for a denial that began on a date, which is empty if the data does not show it.
func denialText(since string) string {
	if since == "" {
		return "denies"
	}
	return "began to deny"
}

// isLogged reports whether a log identifies a client that still sends passthrough traffic to a host.
func (s *signFinder) isLogged(host string) bool {
	return slices.ContainsFunc(s.dependencies.Observations(), func(o dependency.Observation) bool {
		isCurrent := o.Logged && o.Passthrough && o.Quiet <= 2*timeline.Day
		return isCurrent && slices.ContainsFunc(o.Records, func(r dependency.Record) bool { return r.Host == host })
	})
}

// suspect is a client whose Sidecar omits a server that denies plaintext.
type suspect struct {
	*target
	client  *client
	failure // the denial
}

// checkDenial reports the clients that might send the plaintext which a server denies. If there must be one, but the metrics show none,
// it returns the denial. A passthrough connection is counted only when it closes, so a client can lack a series.
func (s *signFinder) checkDenial(r *traffic.Record, omitting []*target) *failure {
	h := s.dependencies.Coverage().History(r)
	sent := sentTraffic{destination: r.Host, end: s.end}
	var acknowledged *AcknowledgedTraffic
	for _, t := range slices.Backward(omitting) {
		entry, found := ignore.Find(t.applied.Annotations[result.IgnoreAnnotation], traffic.UnknownClient, r.Host, 0, sent.end)
		if found {
			acknowledged = &AcknowledgedTraffic{s.findingOf(t, traffic.UnknownClient), r.Host, entry.Reason}
		}
	}
	var suspects []suspect
	for _, t := range omitting {
		for _, c := range t.clients {
			days := s.daysOf(t, c)
			days.inherited = timeline.Set{}
			f := days.latestFailure(h)
			if f.followsSidecar && c.coverage.Age >= f.age {
				suspects = append(suspects, suspect{t, c, f})
			}
		}
	}
	switch {
	case len(suspects) == 0, s.findDeniedClients(r.Host, suspects, acknowledged != nil):
		return nil
	case acknowledged != nil:
		s.addAcknowledged(*acknowledged)
		return nil
	}
	s.offerAnnotation(suspects[0].target, s.findingOf(suspects[0].target, traffic.UnknownClient), traffic.UnknownClient, sent)
	return &suspects[0].failure
}

// findDeniedClients reports the possible senders of the plaintext that a server denies. They get a response, so their metrics look
// healthy. Clients whose passthrough traffic is new are the more likely senders, and the only ones if the denial is expected.
func (s *signFinder) findDeniedClients(host string, suspects []suspect, isExpected bool) (found bool) {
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
		case observed[i].Age == one.age && one.beganInData, c.beganRecently(observed[i].Age):
			newSenders = append(newSenders, one)
		default:
			others = append(others, one)
		}
	}
	// A denial that is as old as the data does not point to any client's usual passthrough traffic.
	if len(newSenders) == 0 && !isExpected {
		others = slices.DeleteFunc(others, func(one suspect) bool { return !one.beganInData })
		newSenders = others
	}
	for _, one := range newSenders {
		s.addUnnamed(one.target, one.client, UnnamedTraffic{DeniedBy: host, Since: one.since}, s.currentUnknown())
	}
	return len(newSenders) > 0
}
