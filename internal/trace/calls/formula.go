package calls

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

// attribute is what a policy may ask about a call.
type attribute struct {
	of   kind
	name string // of a header, in lower case; a claim's path, joined by claimSeparator
}

type kind int8

const (
	ofHeader      kind = iota // string; :method and :authority are headers, too
	ofPath                    // string, without the query
	ofClaim                   // of a verified token, as JSON has it
	ofPeer                    // string: URI SAN of the certificate
	ofSource                  // netip.Addr of the connection
	ofClient                  // netip.Addr that proxies before have told, else that of the connection
	ofServerName              // string
	ofDestination             // netip.Addr
	ofPort                    // uint32
	ofQuery                   // string: the query parameter with the name
	ofUnknown                 // what is not modelled; name says what
)

const claimSeparator = "\x00"

// term is what a policy asks of one attribute.
type term struct {
	attribute
	holds           func(value any) verdict // nil: the call has none
	samples         []any                   // for which it may hold
	counterexamples []any                   // for which it may not
}

// formula is a condition on calls: a term, or parts of which all have to hold, or any.
type formula struct {
	term    *term
	any     bool
	parts   []formula
	choices int // how many different samples it has; 0: it cannot hold
}

// combine makes one formula of parts.
func combine(any bool, parts ...formula) formula {
	out := formula{any: any, parts: parts}
	for i := range parts {
		out.choices += parts[i].choices
	}
	if any {
		return out
	}
	out.choices = 1
	for i := range parts {
		if parts[i].choices == 0 {
			out.choices = 0
			break
		}
		out.choices = max(out.choices, parts[i].choices)
	}
	return out
}

func constant(holds bool) formula { return combine(!holds) }

func single(t term) formula { return formula{term: &t, choices: max(1, len(t.samples))} }

// join makes one formula of each element of a list.
func join[T any](list []T, any bool, each func(T) formula) formula {
	parts := make([]formula, len(list))
	for i, one := range list {
		parts[i] = each(one)
	}
	return combine(any, parts...)
}

// wanted is a term, or its contrary. others are samples of that.
func wanted(want bool, about attribute, holds func(any) verdict, samples, others []any) formula {
	if want {
		return single(term{about, holds, samples, others})
	}
	return single(term{about, func(value any) verdict { return holds(value).not() }, others, samples})
}

// policyFormula is when a policy matches; want false: when it does not.
func (p *Proxy) policyFormula(m *rbacv3.Policy, want bool) formula {
	parts := []formula{
		join(m.GetPermissions(), want, func(each *rbacv3.Permission) formula { return p.permission(each, want) }),
		join(m.GetPrincipals(), want, func(each *rbacv3.Principal) formula { return p.principal(each, want) }),
	}
	if m.GetCondition() != nil || m.GetCheckedCondition() != nil {
		parts = append(parts, unknown("a CEL condition"))
	}
	return combine(!want, parts...)
}

func unknown(what string) formula {
	return single(term{attribute{ofUnknown, what}, func(any) verdict { return maybe }, nil, nil})
}

func (p *Proxy) permission(m *rbacv3.Permission, want bool) formula {
	each := func(one *rbacv3.Permission) formula { return p.permission(one, want) }
	switch m := m.GetRule().(type) {
	case *rbacv3.Permission_AndRules:
		return join(m.AndRules.GetRules(), !want, each)
	case *rbacv3.Permission_OrRules:
		return join(m.OrRules.GetRules(), want, each)
	case *rbacv3.Permission_NotRule:
		return p.permission(m.NotRule, !want)
	case *rbacv3.Permission_Any:
		return constant(m.Any == want)
	case *rbacv3.Permission_Header:
		return p.headerFormula(m.Header, want)
	case *rbacv3.Permission_UrlPath:
		return p.textFormula(attribute{of: ofPath}, m.UrlPath.GetPath(), want)
	case *rbacv3.Permission_UriTemplate:
		text := expression(m.UriTemplate)
		holds := func(value any) verdict { return p.full(text, textOf(value)) }
		return wanted(want, attribute{of: ofPath}, holds, values(p.examples(text)), p.withNearMisses(otherPaths, text, pathOutsiders))
	case *rbacv3.Permission_DestinationIp:
		return rangeFormula(attribute{of: ofDestination}, m.DestinationIp, want)
	case *rbacv3.Permission_DestinationPort:
		return portFormula(m.DestinationPort, m.DestinationPort+1, want)
	case *rbacv3.Permission_DestinationPortRange:
		return portFormula(uint32(m.DestinationPortRange.GetStart()), uint32(m.DestinationPortRange.GetEnd()), want)
	case *rbacv3.Permission_RequestedServerName:
		return p.textFormula(attribute{of: ofServerName}, m.RequestedServerName, want)
	case *rbacv3.Permission_Metadata:
		return p.metadataFormula(m.Metadata, want)
	}
	return unknown("an unsupported RBAC permission")
}

func (p *Proxy) principal(m *rbacv3.Principal, want bool) formula {
	each := func(one *rbacv3.Principal) formula { return p.principal(one, want) }
	m = withSourceRanges(m)
	name := principalName(m)
	switch m := m.GetIdentifier().(type) {
	case *rbacv3.Principal_AndIds:
		return join(m.AndIds.GetIds(), !want, each)
	case *rbacv3.Principal_OrIds:
		return join(m.OrIds.GetIds(), want, each)
	case *rbacv3.Principal_NotId:
		return p.principal(m.NotId, !want)
	case *rbacv3.Principal_Any:
		return constant(m.Any == want)
	case *rbacv3.Principal_Authenticated_, *rbacv3.Principal_FilterState:
		if _, isState := m.(*rbacv3.Principal_FilterState); isState && name == nil {
			break
		}
		return wanted(want, attribute{of: ofPeer}, func(value any) verdict {
			if value == nil || name == nil {
				return is(value != nil)
			}
			return p.text(name, textOf(value))
		}, values(p.accounts(name)), []any{"spiffe://" + Unknown, nil})
	case *rbacv3.Principal_DirectRemoteIp:
		return rangeFormula(attribute{of: ofSource}, m.DirectRemoteIp, want)
	case *rbacv3.Principal_SourceIp:
		return rangeFormula(attribute{of: ofSource}, m.SourceIp, want)
	case *rbacv3.Principal_RemoteIp:
		return rangeFormula(attribute{of: ofClient}, m.RemoteIp, want)
	case *rbacv3.Principal_Header:
		return p.headerFormula(m.Header, want)
	case *rbacv3.Principal_UrlPath:
		return p.textFormula(attribute{of: ofPath}, m.UrlPath.GetPath(), want)
	case *rbacv3.Principal_Metadata:
		return p.metadataFormula(m.Metadata, want)
	}
	return unknown("an unsupported RBAC principal")
}

// accounts are identities that a matcher takes. Those of a namespace are made whole, as a
// matcher of namespaces asks for a part alone.
func (p *Proxy) accounts(m *nameMatcher) (out []string) {
	for _, sample := range p.samples(m) {
		if _, account, ok := strings.Cut(sample, "/ns/"); ok && !strings.Contains(account, "/sa/") {
			whole := "spiffe://cluster.local" + sample[strings.Index(sample, "/ns/"):] + "sa/" + Anything
			if p.text(m, whole) == yes {
				sample = whole
			}
		}
		out = append(out, sample)
	}
	return out
}

var otherPaths = []any{"/" + Anything, "/", "/" + Anything + "/" + Anything}

func (p *Proxy) textFormula(about attribute, m *nameMatcher, want bool) formula {
	samples, others := p.samples(m), []any{Anything, Unknown}
	if about.of == ofPath {
		samples = slices.DeleteFunc(samples, func(path string) bool { return strings.Contains(path, "*") }) // no client has one
		others = p.withNearMisses(otherPaths, m.GetSafeRegex().GetRegex(), pathOutsiders)
		for i, path := range samples {
			if !strings.HasPrefix(path, "/") && p.text(m, "/"+path) == yes {
				samples[i] = "/" + path
			}
		}
	}
	return wanted(want, about, func(value any) verdict { return p.text(m, textOf(value)) }, values(samples), others)
}

func (p *Proxy) headerFormula(m *routev3.HeaderMatcher, want bool) formula {
	name := strings.ToLower(m.GetName())
	holds := func(value any) verdict {
		r := &request{headers: map[string]string{}}
		if value != nil {
			r.set(name, textOf(value))
		}
		return p.header(m, r)
	}
	samples, others := []any{Anything}, []any{nil, Anything}
	if text := m.GetStringMatch(); text != nil {
		samples, others = values(p.samples(text)), p.withNearMisses(others, text.GetSafeRegex().GetRegex(), valueOutsiders)
	}
	if name == ":method" {
		for i, method := range samples { // clients have none in lower case
			samples[i] = strings.ToUpper(textOf(method))
		}
		others = []any{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodPatch}
	}
	if m.GetInvertMatch() {
		samples, others = others, samples
	}
	return wanted(want, attribute{ofHeader, name}, holds, samples, others)
}

// metadataFormula is about claims, which the JWT filter leaves for later ones.
func (p *Proxy) metadataFormula(m *matcherv3.MetadataMatcher, want bool) formula {
	path := m.GetPath()
	if m.GetFilter() != jwtFilter || len(path) < 2 {
		return unknown("metadata of " + m.GetFilter())
	}
	var names []string
	for _, segment := range path[1:] {
		names = append(names, segment.GetKey())
	}
	if m.GetInvert() {
		want = !want
	}
	holds := func(value any) verdict { return p.value(m.GetValue(), value) }
	return wanted(want, attribute{ofClaim, strings.Join(names, claimSeparator)}, holds, values(p.valueSamples(m.GetValue())), []any{nil, Anything, Unknown})
}

// valueSamples are strings that a matcher of values takes, by themselves or in a list.
func (p *Proxy) valueSamples(m *matcherv3.ValueMatcher) (out []string) {
	switch m := m.GetMatchPattern().(type) {
	case *matcherv3.ValueMatcher_StringMatch:
		return p.samples(m.StringMatch)
	case *matcherv3.ValueMatcher_PresentMatch:
		return []string{Anything}
	case *matcherv3.ValueMatcher_OrMatch:
		for _, each := range m.OrMatch.GetValueMatchers() {
			if each.GetListMatch() == nil { // Istio asks for a value alone as well
				out = append(out, p.valueSamples(each)...)
			}
		}
	}
	return out
}

func rangeFormula(about attribute, r *corev3.CidrRange, want bool) formula {
	first, err := netip.ParseAddr(r.GetAddressPrefix())
	if err != nil {
		return constant(!want)
	}
	prefix := netip.PrefixFrom(first.Unmap(), int(r.GetPrefixLen().GetValue())).Masked()
	holds := func(value any) verdict {
		a, ok := value.(netip.Addr)
		if !ok || !a.IsValid() {
			return maybe
		}
		return is(inRange(r, a))
	}
	var beside []any // what borders on the range, and what nobody has
	for _, a := range []netip.Addr{last(prefix).Next(), prefix.Addr().Prev(), Caller} {
		if a.IsValid() {
			beside = append(beside, a)
		}
	}
	return wanted(want, about, holds, []any{prefix.Addr(), last(prefix)}, beside)
}

// last is the last address of a range.
func last(r netip.Prefix) netip.Addr {
	bytes := r.Addr().AsSlice()
	for i := r.Bits(); i < len(bytes)*8; i++ {
		bytes[i/8] |= 1 << (7 - i%8)
	}
	a, _ := netip.AddrFromSlice(bytes)
	return a
}

func portFormula(start, end uint32, want bool) formula {
	holds := func(value any) verdict {
		port, _ := value.(uint32)
		return is(port >= start && port < end)
	}
	return wanted(want, attribute{of: ofPort}, holds, []any{start}, []any{end % (1 << 16)})
}

func values(list []string) []any {
	out := make([]any, len(list))
	for i := range list {
		out[i] = list[i]
	}
	return out
}

// textOf is a value as a string; empty: it is none.
func textOf(value any) string {
	text, _ := value.(string)
	return text
}

// each visits the terms of a formula.
func (f *formula) each(visit func(*term)) {
	if f.term != nil {
		visit(f.term)
	}
	for i := range f.parts {
		f.parts[i].each(visit)
	}
}

// pick has the terms by which a formula holds that can, by the nth of its choices. As it has
// had all of them, those of its parts are combined anew.
func (f *formula) pick(nth int) (terms []term) {
	round, nth := nth/f.choices, nth%f.choices
	switch {
	case f.term != nil:
		t := *f.term
		t.samples = slices.Concat(t.samples[min(nth, len(t.samples)):], t.samples[:min(nth, len(t.samples))])
		return []term{t}
	case !f.any:
		for i := range f.parts {
			terms = append(terms, f.parts[i].pick(nth+i*round)...)
		}
		return terms
	}
	i := 0
	for ; nth >= f.parts[i].choices; i++ {
		nth -= f.parts[i].choices
	}
	return f.parts[i].pick(nth + round*f.parts[i].choices)
}

// given leaves out of a formula what a call has that cannot be otherwise: the terms of
// fixed attributes hold, or they do not.
func (f *formula) given(fixed func(attribute) bool, value func(attribute) any) formula {
	if f.term != nil {
		if !fixed(f.term.attribute) {
			return *f
		}
		return constant(f.term.holds(value(f.term.attribute)) == yes)
	}
	var parts []formula
	for i := range f.parts {
		part := f.parts[i].given(fixed, value)
		if part.term == nil && len(part.parts) == 0 {
			if part.any != f.any { // true in any, or false in all
				return part
			}
			continue
		}
		parts = append(parts, part)
	}
	return combine(f.any, parts...)
}
