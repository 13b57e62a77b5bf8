package calls

import (
	"cmp"

	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// UseCredentials lets the Analyzer's proxies match masked values as if they were not masked.
func (a *Analyzer) UseCredentials(known *credential.Known) {
	m := a.matcher.memo
	if known == nil || known == m.lastCredentials {
		return
	}
	m.lastCredentials = known
	if merged := m.credentials.With(known); merged != m.credentials {
		m.credentials, m.maskedMatches = merged, nil
	}
}

type maskedMatch struct {
	pattern credential.Pattern
	value   string
}

// masked evaluates a pattern if it or the value has a mask. Otherwise, isMasked is false.
func (p *Proxy) masked(kind credential.Kind, text, value string) (_ verdict, isMasked bool) {
	if !credential.HasMask(text) && !credential.HasMask(value) {
		return no, false
	}
	key := maskedMatch{credential.Pattern{Kind: kind, Text: text}, value}
	v, isCached := p.memo.maskedMatches[key]
	if !isCached {
		v = maybe
		if matches, isKnown := p.memo.credentials.Match(key.pattern, value); isKnown {
			v = is(matches)
		}
		remember(&p.memo.maskedMatches, key, v)
	}
	return v, true
}

// maskedText is like masked, for a matcher other than a regular expression. For one that ignores case, it decides only a match.
func (p *Proxy) maskedText(m *matcherv3.StringMatcher, value string) (_ verdict, isMasked bool) {
	var kind credential.Kind
	switch m.GetMatchPattern().(type) {
	case *matcherv3.StringMatcher_Exact:
		kind = credential.Exact
	case *matcherv3.StringMatcher_Prefix:
		kind = credential.Prefix
	case *matcherv3.StringMatcher_Suffix:
		kind = credential.Suffix
	case *matcherv3.StringMatcher_Contains:
		kind = credential.Contains
	default:
		return no, false
	}
	v, isMasked := p.masked(kind, cmp.Or(m.GetExact(), m.GetPrefix(), m.GetSuffix(), m.GetContains()), value)
	return v, isMasked && (v != no || !m.GetIgnoreCase())
}

// literal compares a value with an exact text, a prefix, a suffix or a substring.
func (p *Proxy) literal(kind credential.Kind, text, value string) verdict {
	if v, isMasked := p.masked(kind, text, value); isMasked {
		return v
	}
	return is(credential.Pattern{Kind: kind, Text: text}.MatchesLiterally(value))
}
