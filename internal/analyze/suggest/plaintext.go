package suggest

import (
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// findPlaintext reports new plaintext from an unknown client. Passthrough traffic looks like that to a server in PERMISSIVE mode.
func (s *signFinder) findPlaintext(scoped []*target) {
	servers := map[string]PlaintextServer{} // by host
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
		isNew := func(age time.Duration) bool {
			return slices.ContainsFunc(omitting, func(t *target) bool {
				return slices.ContainsFunc(t.clients, func(c *client) bool { return c.beganRecently(age) })
			})
		}
		age := beginning(use.Activity.Failed)
		isDenied := use.Activity.Failed&lastDay != 0 && isNew(age) && !s.isLogged(r.Host)
		// A passthrough connection is counted only when it closes, so a client can lack a series.
		lacksClient := isDenied && !s.findDeniedClients(r.Host, age, omitting)
		if lacksClient || isNew(use.Age) {
			namespace := omitting[0].scopes[0].View.ServicesByHost(r.Host)[0].Namespace
			servers[r.Host] = PlaintextServer{namespace, r.Host, lacksClient || servers[r.Host].Denied}
		}
	}
	signs := s.report.Signs
	signs.Plaintext = sortedKeys(servers)
	for _, host := range signs.Plaintext {
		signs.PlaintextServers = append(signs.PlaintextServers, servers[host])
		verb := "receive"
		if servers[host].Denied {
			verb = "deny"
		}
		text := host + " began to " + verb + " plaintext from an unknown client in the last 7 days. The client's Sidecar might omit this host."
		s.warnf("%s", text)
		if servers[host].Denied && s.CheckOnly {
			s.block(UnnamedHostGap, result.Ref{}, text)
		}
	}
}

// isLogged reports whether a log identifies a client that sent passthrough traffic to a host.
func (s *signFinder) isLogged(host string) bool {
	return slices.ContainsFunc(s.dependencies.Observations(), func(o dependency.Observation) bool {
		return o.Logged && o.Passthrough && slices.ContainsFunc(o.Records, func(r dependency.Record) bool { return r.Host == host })
	})
}

// findDeniedClients reports the possible senders of the plaintext that a server denies. They get a response, so their metrics look
// healthy. Clients whose passthrough traffic is new are the more likely senders.
func (s *signFinder) findDeniedClients(host string, age time.Duration, omitting []*target) (found bool) {
	type sender struct {
		*target
		client *client
	}
	var newSenders, others []sender
	for _, t := range omitting {
		for _, c := range t.clients {
			observed, _ := s.usableLogs(c, s.passthrough[c])
			_, isAcknowledged := t.acknowledgment(c, s.currentUnknown())
			i := slices.IndexFunc(observed, func(o dependency.Observation) bool {
				return isUnnamedSeries(o) && sentDays(&o)&lastDay != 0
			})
			switch {
			case i < 0, !c.beganRecently(age), isExplained(c, &observed[i], age, observed):
			case isAcknowledged && observed[i].Age != age: // its entry must not hide the outage of another client
				others = append(others, sender{t, c})
			case c.beganRecently(observed[i].Age):
				newSenders = append(newSenders, sender{t, c})
			default:
				others = append(others, sender{t, c})
			}
		}
	}
	if len(newSenders) == 0 {
		newSenders = others
	}
	for _, one := range newSenders {
		s.addUnnamed(one.target, one.client, UnnamedTraffic{DeniedBy: host}, s.currentUnknown())
	}
	return len(newSenders) > 0
}
