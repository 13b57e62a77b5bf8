package calls

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// rule is a route match or an RBAC policy, as a formula over the attributes of a request.
type rule struct {
	formula
	testsPath    bool
	testsDetails bool // the method, headers, query, claims or client address
}

// ruleSet holds the routes of a virtual host, or the policies of one RBAC filter.
type ruleSet struct {
	rules      []rule
	index      *policyIndex // nil for routes
	detailed   []int        // positions of the rules that test details
	hosts      []string     // examples for the conditions on the authority or SNI
	hostTerms  []*term      // those conditions
	namesPorts bool         // one of them includes a port
	suffixes   []suffix
	truncated  bool // a regular expression has more examples than were generated
}

// suffix is an example for a path condition that matches under any prefix, such as *.php.
type suffix struct {
	term *term
	text string
}

// policyRules holds the security rules of a filter chain.
type policyRules struct {
	sets []*ruleSet
	// providers has a copy of each JWT provider for each of its token locations.
	providers []*jwtv3.JwtProvider
}

func (a attribute) isHost() bool {
	return a.of == ofServerName || a.of == ofHeader && (a.name == ":authority" || a.name == "host")
}

// isConnection reports whether the client and the destination determine the attribute.
func (a attribute) isConnection() bool {
	return a.isHost() || a.of == ofPeer || a.of == ofDestination || a.of == ofPort
}

func (s *ruleSet) add(f formula) {
	r := rule{formula: f}
	f.each(func(t *term) {
		s.truncated = s.truncated || max(len(t.samples), len(t.counterexamples)) >= maxExamples
		switch {
		case t.isHost():
			s.hostTerms, s.namesPorts = append(s.hostTerms, t), s.namesPorts || t.hasPort()
			for _, value := range t.values() {
				if host := textOf(value); host != "" {
					s.hosts = append(s.hosts, host)
				}
			}
		case t.of == ofPath:
			r.testsPath = true
			if text := t.suffix(); text != "" {
				s.suffixes = append(s.suffixes, suffix{t, text})
			}
		case !t.isConnection():
			r.testsDetails = true
		}
	})
	if r.testsDetails {
		s.detailed = append(s.detailed, len(s.rules))
	}
	s.rules = append(s.rules, r)
}

// suffix returns an example that decides a path condition even under another prefix, or "".
func (t *term) suffix() string {
	const prefix = "/" + Unknown
	usual := t.holds(prefix)
	for _, value := range t.values() {
		if t.holds(value) != usual && t.holds(prefix+textOf(value)) != usual {
			return textOf(value)
		}
	}
	return ""
}

// values returns examples on both sides of the term's condition.
func (t *term) values() []any { return slices.Concat(t.samples, t.counterexamples) }

func (a *Analyzer) policiesOf(c *chainAnalysis) *policyRules {
	if c.policies != nil {
		return c.policies
	}
	c.policies = &policyRules{}
	for _, rbac := range c.rules() {
		set := &ruleSet{index: a.matcher.policyIndex(rbac)}
		for _, name := range set.index.names {
			set.add(a.matcher.policyFormula(rbac.GetPolicies()[name], true))
		}
		c.policies.sets = append(c.policies.sets, set)
	}
	for _, provider := range c.manager.providers() {
		c.policies.providers = append(c.policies.providers, perLocation(provider)...)
	}
	return c.policies
}

// perLocation returns a copy of a provider for each token location that it configures.
func perLocation(p *jwtv3.JwtProvider) (copies []*jwtv3.JwtProvider) {
	add := func() *jwtv3.JwtProvider {
		copies = append(copies, &jwtv3.JwtProvider{Issuer: p.GetIssuer(), Audiences: p.GetAudiences(), ClaimToHeaders: p.GetClaimToHeaders()})
		return copies[len(copies)-1]
	}
	for _, header := range p.GetFromHeaders() {
		add().FromHeaders = []*jwtv3.JwtHeader{header}
	}
	for _, parameter := range p.GetFromParams() {
		add().FromParams = []string{parameter}
	}
	for _, cookie := range p.GetFromCookies() {
		add().FromCookies = []string{cookie}
	}
	if len(copies) == 0 {
		add()
	}
	return copies
}

func (a *Analyzer) routesOf(message *routev3.VirtualHost) *ruleSet {
	h := a.host(message)
	if h.routes == nil {
		h.routes = &ruleSet{}
		for _, route := range message.GetRoutes() {
			h.routes.add(a.matcher.routeFormula(route.GetMatch()))
		}
	}
	return h.routes
}

func (p *Proxy) routeFormula(m *routev3.RouteMatch) formula {
	var parts []formula
	if m.GetPrefix() != "/" {
		matcher := &walk{proxy: p}
		holds := func(path any) verdict { return matcher.pathMatches(m, &request{path: textOf(path)}) }
		others := p.withNearMisses(otherPaths, m.GetSafeRegex().GetRegex(), pathOutsiders)
		parts = append(parts, wanted(true, attribute{of: ofPath}, holds, values(p.paths(m)), others))
	}
	for _, header := range m.GetHeaders() {
		parts = append(parts, p.headerFormula(header, true))
	}
	for _, parameter := range m.GetQueryParameters() {
		holds := func(value any) verdict {
			if text := parameter.GetStringMatch(); text != nil && value != nil {
				return p.text(text, textOf(value))
			}
			return is(value != nil)
		}
		samples := values(p.samples(parameter.GetStringMatch()))
		others := p.withNearMisses([]any{nil, Anything}, parameter.GetStringMatch().GetSafeRegex().GetRegex(), valueOutsiders)
		parts = append(parts, wanted(true, attribute{ofQuery, parameter.GetName()}, holds, samples, others))
	}
	for _, claim := range m.GetDynamicMetadata() {
		parts = append(parts, p.metadataFormula(claim, true))
	}
	return combine(false, parts...)
}

// Rules are the routes and policies that a proxy can apply to requests like one that it received.
type Rules struct {
	RulesKey
	analyzer *Analyzer
	received *Call
	route    *routev3.Route // the one that matched; can be nil
}

// RulesKey is equal for Rules that have the same Paths.
type RulesKey struct {
	chain                *chainAnalysis
	routes               *ruleSet // nil without a virtual host
	authority, sni, peer string
	hasPeer              bool
	destination          netip.AddrPort
}

// ForAnyHost returns a key that is equal for Rules that have the same Hosts.
func (k RulesKey) ForAnyHost() RulesKey { return RulesKey{chain: k.chain, routes: k.routes} }

// Rules returns the rules of the filter chain and the virtual host that a request reached. It
// returns false if no filter chain matched.
func (a *Analyzer) Rules(received *Call, b *Branch) (Rules, bool) {
	message := messageAt[*listenerv3.FilterChain](b, Chain)
	if message == nil {
		return Rules{}, false
	}
	r := Rules{analyzer: a, received: received, route: messageAt[*routev3.Route](b, Route)}
	r.chain, r.authority, r.destination = a.chain(message), received.Authority, received.Destination
	if r.chain.manager != nil {
		r.authority = normalAuthority(r.chain.manager.config, r.authority, received.Destination.Port())
	}
	if len(received.TLS) > 0 {
		r.sni, r.peer, r.hasPeer = received.TLS[0].ServerName, received.TLS[0].Identity, r.chain.tls != nil
	}
	if received.Tunnel != nil {
		r.peer, r.hasPeer = received.Tunnel.Identity, true
	}
	if host := messageAt[*routev3.VirtualHost](b, VirtualHost); host != nil {
		r.routes = a.routesOf(host)
	}
	return r, true
}

func (r *Rules) sets(yield func(*ruleSet) bool) {
	if r.routes != nil && !yield(r.routes) {
		return
	}
	slices.Values(r.analyzer.policiesOf(r.chain).sets)(yield)
}

// value returns an attribute of the received request.
func (r *Rules) value(a attribute) any {
	switch {
	case a.of == ofServerName:
		return r.sni
	case a.isHost():
		return r.authority
	case a.of == ofPeer && r.hasPeer:
		return r.peer
	case a.of == ofDestination:
		return r.destination.Addr()
	case a.of == ofPort:
		return uint32(r.destination.Port())
	case a.of == ofPath && r.chain.manager != nil:
		path, _ := normalPath(r.chain.manager.config, withoutQuery(strings.TrimSpace(cmp.Or(r.received.Path, "/"))), 0)
		return path
	}
	return nil
}

// AtGateway reports whether the request arrived on a port that the proxy itself listens on.
func (r *Rules) AtGateway() bool { return r.received.Via == Direct }

// Truncated reports whether a regular expression has too many alternatives to list.
func (r *Rules) Truncated() bool {
	for set := range r.sets {
		if set.truncated {
			return true
		}
	}
	return false
}

// Hosts yields examples for each condition on the authority or the SNI.
func (r *Rules) Hosts(yield func(string) bool) {
	for set := range r.sets {
		for _, host := range set.hosts {
			if !yield(host) {
				return
			}
		}
	}
}

// Paths returns examples for each path condition in the rules that can apply to this client and host.
func (r *Rules) Paths() (paths []string) {
	collect := func(candidate *rule) {
		if !candidate.testsPath {
			return
		}
		applicable := candidate.given(attribute.isConnection, r.value)
		applicable.each(func(t *term) {
			for _, value := range t.values() {
				if path := textOf(value); t.of == ofPath && strings.HasPrefix(path, "/") && !slices.Contains(otherPaths, value) {
					paths = append(paths, path)
				}
			}
			if t.of == ofPath {
				paths = append(paths, t.generalPaths()...)
			}
		})
	}
	for set := range r.sets {
		if set.index == nil {
			for i := range set.rules {
				collect(&set.rules[i])
			}
			continue
		}
		for _, i := range set.index.candidatesForHost(r.authority) {
			collect(&set.rules[i])
		}
	}
	return paths
}

// generalPaths returns arbitrary paths of several depths, if the term treats them differently.
func (t *term) generalPaths() (paths []string) {
	if slices.ContainsFunc(otherPaths, func(path any) bool { return t.holds(path) != t.holds("/") }) {
		for _, path := range otherPaths {
			paths = append(paths, textOf(path))
		}
	}
	return paths
}

// Suffixes returns path endings that change the result of a condition when they are appended to
// the received path.
func (r *Rules) Suffixes() (endings []string) {
	for set := range r.sets {
		for _, s := range set.suffixes {
			if path := textOf(r.value(attribute{of: ofPath})); s.term.holds(strings.TrimSuffix(path, "/")+s.text) != s.term.holds(path) {
				endings = append(endings, s.text)
			}
		}
	}
	return endings
}
