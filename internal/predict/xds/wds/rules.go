package wds

import (
	"slices"
	"strconv"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/trustdomain"
)

// converter turns the rules of an AuthorizationPolicy into ztunnel's (handleRule in Istio's authorization.go).
type converter struct {
	domains trustdomain.Bundle // nil if istiod ignores aliases and trustDomains
}

func converterOf(view *mesh.View) converter {
	if !view.Behaviours.Ambient.TrustDomains {
		return converter{}
	}
	return converter{trustdomain.Of(view.Config)}
}

// CanEnforce returns a function that reports whether a view's ztunnels can evaluate every field of a rule.
func CanEnforce(view *mesh.View) func(*security.Rule) bool {
	r := converterOf(view)
	return func(rule *security.Rule) bool {
		var a Authorization
		r.addRule(&a, 0, rule)
		return len(a.HTTPFields)+len(a.TrustDomainFields) == 0
	}
}

// addRule omits an ALLOW rule with a field that ztunnel cannot evaluate, and removes such fields from a DENY rule.
func (r converter) addRule(a *Authorization, index int, rule *security.Rule) {
	var to Rules
	for _, entry := range rule.GetTo() {
		op := entry.GetOperation()
		to = append(to, Match{DestinationPorts: parsePorts(op.GetPorts()), NotDestinationPorts: parsePorts(op.GetNotPorts())})
	}
	from, inexact := r.convertSources(a, rule.GetFrom())
	group := slices.DeleteFunc(Group{to, from}, func(r Rules) bool { return len(r) == 0 })
	http := httpFields(rule)
	for _, condition := range rule.GetWhen() {
		match, isExact := r.convertCondition(condition)
		isTrustDomain := condition.GetKey() == "source.trustDomain" && r.domains != nil
		if isTrustDomain {
			isExact = len(r.restrictDomains(&match, condition.GetValues(), condition.GetNotValues())) == 0
		}
		switch {
		case isExact:
		case isTrustDomain:
			inexact = append(inexact, condition.GetKey())
		default:
			http = append(http, condition.GetKey())
		}
		if isExact || !isTrustDomain || match.hasConditions() {
			group = append(group, Rules{match})
		}
	}
	a.HTTPFields = append(a.HTTPFields, ruleFields(index, http)...)
	a.TrustDomainFields = append(a.TrustDomainFields, ruleFields(index, inexact)...)
	if a.Deny || len(http)+len(inexact) == 0 {
		a.Groups, a.RuleIndexes = append(a.Groups, group), append(a.RuleIndexes, index)
	}
}

func ruleFields(rule int, names []string) (fields []RuleField) {
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		fields = append(fields, RuleField{rule, name})
	}
	return fields
}

// convertSources also returns the trust domain fields that the clause does not express exactly.
// There is no clause if such a field was all that restricted a source.
func (r converter) convertSources(a *Authorization, entries []*security.Rule_From) (clause Rules, inexact []string) {
	matchesAll := false
	for _, entry := range entries {
		s := entry.GetSource()
		match := Match{
			SourceIPs: parsePrefixes(s.GetIpBlocks()), NotSourceIPs: parsePrefixes(s.GetNotIpBlocks()),
			Namespaces: parsePatterns(s.GetNamespaces()), NotNamespaces: parsePatterns(s.GetNotNamespaces()),
			Principals: r.parsePrincipals(s.GetPrincipals()), NotPrincipals: r.parsePrincipals(s.GetNotPrincipals()),
			ServiceAccounts: a.parseAccounts(s.GetServiceAccounts()), NotServiceAccounts: a.parseAccounts(s.GetNotServiceAccounts()),
		}
		if r.domains != nil {
			fields := r.restrictDomains(&match, s.GetTrustDomains(), s.GetNotTrustDomains())
			inexact = append(inexact, fields...)
			matchesAll = matchesAll || len(fields) > 0 && !match.hasConditions()
		}
		clause = append(clause, match)
	}
	if matchesAll {
		return nil, inexact
	}
	return clause, inexact
}

func (r converter) parsePrincipals(values []string) []StringMatch {
	if r.domains == nil {
		return parsePatterns(values)
	}
	return parsePatterns(r.domains.ExpandPrincipals(values))
}

// restrictDomains expresses trust domains as principals, which are all that ztunnel can match.
// It returns the fields for which the result matches more clients than the policy specifies.
func (r converter) restrictDomains(m *Match, domains, notDomains []string) (inexact []string) {
	if len(domains) > 0 {
		prefixes, isExact := r.domainPrefixes(domains)
		switch {
		case len(m.Principals) == 0 && isExact:
			m.Principals = prefixes
		case len(m.Principals) == 0:
			m.Principals = anyPrincipal
		case isExact:
			m.Principals, isExact = principalsIn(m.Principals, prefixes)
		}
		if !isExact {
			inexact = append(inexact, "trustDomains")
		}
	}
	prefixes, isExact := r.domainPrefixes(notDomains)
	m.NotPrincipals = append(m.NotPrincipals, prefixes...)
	if !isExact {
		inexact = append(inexact, "notTrustDomains")
	}
	return inexact
}

// domainPrefixes returns the patterns for the principals in some trust domains. It omits each domain that no prefix can express.
func (r converter) domainPrefixes(domains []string) (prefixes []StringMatch, isComplete bool) {
	expanded := r.domains.ExpandDomains(domains)
	for _, domain := range expanded {
		start, isPattern := strings.CutSuffix(domain, "*")
		switch {
		case domain == "*":
			prefixes = append(prefixes, StringMatch{Type: Presence})
		case strings.Contains(start, "*"), isPattern && strings.Contains(start, "/"):
		case isPattern:
			prefixes = append(prefixes, StringMatch{Prefix, start})
		default:
			prefixes = append(prefixes, StringMatch{Prefix, domain + "/"})
		}
	}
	return prefixes, len(prefixes) == len(expanded)
}

// principalsIn keeps the principals that have one of the prefixes. It keeps all if one is a pattern, or if none would remain.
func principalsIn(principals, prefixes []StringMatch) (kept []StringMatch, isExact bool) {
	for _, principal := range principals {
		if principal.Type != Exact {
			return principals, false
		}
		if slices.ContainsFunc(prefixes, func(prefix StringMatch) bool { return prefix.matches(principal.Value) }) {
			kept = append(kept, principal)
		}
	}
	if len(kept) == 0 {
		return principals, false
	}
	return kept, true
}

func httpFields(rule *security.Rule) (names []string) {
	note := func(name string, values, notValues []string) {
		if len(values) > 0 {
			names = append(names, name)
		}
		if len(notValues) > 0 {
			names = append(names, "not"+strings.ToUpper(name[:1])+name[1:])
		}
	}
	for _, entry := range rule.GetTo() {
		op := entry.GetOperation()
		note("hosts", op.GetHosts(), op.GetNotHosts())
		note("methods", op.GetMethods(), op.GetNotMethods())
		note("paths", op.GetPaths(), op.GetNotPaths())
	}
	for _, entry := range rule.GetFrom() {
		s := entry.GetSource()
		note("remoteIpBlocks", s.GetRemoteIpBlocks(), s.GetNotRemoteIpBlocks())
		note("requestPrincipals", s.GetRequestPrincipals(), s.GetNotRequestPrincipals())
	}
	return names
}

func (r converter) convertCondition(c *security.Condition) (match Match, supported bool) {
	switch values, not := c.GetValues(), c.GetNotValues(); c.GetKey() {
	case "source.namespace":
		return Match{Namespaces: parsePatterns(values), NotNamespaces: parsePatterns(not)}, true
	case "source.principal":
		return Match{Principals: r.parsePrincipals(values), NotPrincipals: r.parsePrincipals(not)}, true
	case "source.ip":
		return Match{SourceIPs: parsePrefixes(values), NotSourceIPs: parsePrefixes(not)}, true
	case "destination.ip":
		return Match{DestinationIPs: parsePrefixes(values), NotDestinationIPs: parsePrefixes(not)}, true
	case "destination.port":
		return Match{DestinationPorts: parsePorts(values), NotDestinationPorts: parsePorts(not)}, true
	}
	return Match{}, false
}

func parsePatterns(values []string) (out []StringMatch) {
	for _, value := range values {
		match := StringMatch{Exact, value}
		if value == "*" {
			match = StringMatch{Type: Presence}
		} else if suffix, ok := strings.CutPrefix(value, "*"); ok {
			match = StringMatch{Suffix, suffix}
		} else if prefix, ok := strings.CutSuffix(value, "*"); ok {
			match = StringMatch{Prefix, prefix}
		}
		out = append(out, match)
	}
	return out
}

func parsePorts(values []string) (out []uint32) {
	for _, value := range values {
		if port, err := strconv.ParseUint(value, 10, 16); err == nil {
			out = append(out, uint32(port))
		}
	}
	return out
}

func (a *Authorization) parseAccounts(values []string) (out []ServiceAccountMatch) {
	for _, value := range values {
		namespace, account, qualified := strings.Cut(value, "/")
		if !qualified {
			namespace, account = a.Namespace, value
		}
		out = append(out, ServiceAccountMatch{namespace, account})
	}
	return out
}
