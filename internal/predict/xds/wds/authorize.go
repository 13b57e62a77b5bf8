package wds

import (
	"net/netip"
	"slices"
	"strings"
)

// Connection is what ztunnel knows about an inbound connection.
type Connection struct {
	Identity    string // the client's SPIFFE ID; empty for plaintext
	Source      netip.Addr
	Destination netip.AddrPort // the pod's address and the target port
}

// Decision is the result of Authorize.
type Decision struct {
	Allowed bool
	Policy  *Authorization // the policy that matched; nil if none did
	Group   int            // the index of its group that matched
}

// Authorize evaluates policies as ztunnel does: a matching DENY policy wins, and otherwise the connection needs a matching
// ALLOW policy, if there is any (ztunnel src/state.rs and src/rbac.rs). The caller omits dry-run policies.
func Authorize(policies []*Authorization, c Connection) Decision {
	decision := Decision{Allowed: true}
	for _, policy := range policies {
		group := slices.IndexFunc(policy.Groups, func(g Group) bool { return policy.matches(g, c) })
		switch {
		case policy.Deny && group >= 0:
			return Decision{Policy: policy, Group: group}
		case policy.Deny, decision.Policy != nil:
		case group >= 0:
			decision = Decision{Allowed: true, Policy: policy, Group: group}
		default:
			decision.Allowed = false
		}
	}
	return decision
}

// Entries yields the entries of all of the policy's clauses.
func (a *Authorization) Entries(yield func(*Match) bool) {
	for _, group := range a.Groups {
		for _, clause := range group {
			for i := range clause {
				if !yield(&clause[i]) {
					return
				}
			}
		}
	}
}

func (a *Authorization) matches(g Group, c Connection) bool {
	return g.everyClause(func(m *Match) bool { return m.Matches(c) || a.isAlwaysMet(m) })
}

func (a *Authorization) isAlwaysMet(m *Match) bool { return a.MatchesEmpty && !m.hasConditions() }

// CanMatch is false if ztunnel skips all entries of a clause, because istiod removed their HTTP fields and nothing remains.
func (a *Authorization) CanMatch(g Group) bool {
	return a.MatchesEmpty || g.everyClause((*Match).hasConditions)
}

// MatchesAll reports whether one of the policy's groups matches every connection.
func (a *Authorization) MatchesAll(g Group) bool { return g.everyClause(a.isAlwaysMet) }

func (g Group) everyClause(accepts func(*Match) bool) bool {
	for _, clause := range g {
		accepted := len(clause) == 0
		for i := range clause {
			accepted = accepted || accepts(&clause[i])
		}
		if !accepted {
			return false
		}
	}
	return true
}

func (m *Match) hasConditions() bool {
	return len(m.Namespaces)+len(m.NotNamespaces)+len(m.Principals)+len(m.NotPrincipals)+len(m.ServiceAccounts)+len(m.NotServiceAccounts)+
		len(m.SourceIPs)+len(m.NotSourceIPs)+len(m.DestinationIPs)+len(m.NotDestinationIPs)+
		len(m.DestinationPorts)+len(m.NotDestinationPorts) > 0
}

// Matches reports whether the entry has conditions, and a connection meets all of them.
func (m *Match) Matches(c Connection) bool {
	principal, authenticated := strings.CutPrefix(c.Identity, "spiffe://")
	_, path, _ := strings.Cut(principal, "/ns/")
	namespace, account, _ := strings.Cut(path, "/sa/")
	client := ServiceAccountMatch{namespace, account}
	return m.hasConditions() &&
		meets(m.Principals, m.NotPrincipals, func(s StringMatch) bool { return authenticated && s.matches(principal) }) &&
		meets(m.Namespaces, m.NotNamespaces, func(s StringMatch) bool { return s.matches(namespace) }) &&
		meets(m.ServiceAccounts, m.NotServiceAccounts, func(s ServiceAccountMatch) bool { return authenticated && s == client }) &&
		meets(m.SourceIPs, m.NotSourceIPs, func(p netip.Prefix) bool { return p.Contains(c.Source) }) &&
		meets(m.DestinationIPs, m.NotDestinationIPs, func(p netip.Prefix) bool { return p.Contains(c.Destination.Addr()) }) &&
		meets(m.DestinationPorts, m.NotDestinationPorts, func(port uint32) bool { return port == uint32(c.Destination.Port()) })
}

func meets[T any](values, notValues []T, matches func(T) bool) bool {
	return (len(values) == 0 || slices.ContainsFunc(values, matches)) && !slices.ContainsFunc(notValues, matches)
}

func (s StringMatch) matches(value string) bool {
	switch s.Type {
	case Prefix:
		return strings.HasPrefix(value, s.Value)
	case Suffix:
		return strings.HasSuffix(value, s.Value)
	case Presence:
		return value != ""
	default:
		return value == s.Value
	}
}
