package calls

import (
	"cmp"
	"reflect"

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
func (p *Proxy) masked(pattern credential.Pattern, value string) (_ verdict, isMasked bool) {
	if !credential.MightHaveMask(pattern.Text) && !credential.MightHaveMask(value) {
		return no, false
	}
	if pattern.Kind != credential.Regex { // the others are faster than the memo
		return p.matchMasked(pattern, value), true
	}
	key := maskedMatch{pattern, value}
	v, isCached := p.memo.maskedMatches[key]
	if !isCached {
		v = p.matchMasked(pattern, value)
		remember(&p.memo.maskedMatches, key, v)
	}
	return v, true
}

func (p *Proxy) matchMasked(pattern credential.Pattern, value string) verdict {
	if matches, isKnown := p.memo.credentials.Match(pattern, value); isKnown {
		return is(matches)
	}
	return maybe
}

// maskedText is like masked, for a matcher other than a regular expression.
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
	text := cmp.Or(m.GetExact(), m.GetPrefix(), m.GetSuffix(), m.GetContains())
	return p.masked(credential.Pattern{Kind: kind, Text: text, IgnoresCase: m.GetIgnoreCase()}, value)
}

// literal compares a value with an exact text, a prefix, a suffix or a substring.
func (p *Proxy) literal(kind credential.Kind, text, value string) verdict {
	return p.compare(credential.Pattern{Kind: kind, Text: text}, value)
}

func (p *Proxy) compare(pattern credential.Pattern, value string) verdict {
	if v, isMasked := p.masked(pattern, value); isMasked {
		return v
	}
	return is(pattern.MatchesLiterally(value))
}

// replace rewrites each match of an expression as if neither it nor the text were masked.
func (p *Proxy) replace(m *matcherv3.RegexMatchAndSubstitute, text string) string {
	expression := p.memo.credentials.Reveal(m.GetPattern().GetRegex())
	open := credential.MaskLike(p.memo.credentials.Reveal(text), expression)
	return credential.MaskLike(p.replaceAll(expression, m.GetSubstitution(), open), text)
}

// needsCredential reports whether the result of a rewrite depends on a part of the path that only a snapshot's source had.
func (p *Proxy) needsCredential(m *matcherv3.RegexMatchAndSubstitute, path string) bool {
	if m == nil || !credential.HasMask(path) {
		return false
	}
	path = p.memo.credentials.Reveal(withoutQuery(path))
	re := p.compile(m.GetPattern().GetRegex())
	other := credential.WithOtherValues(path, m.GetPattern().GetRegex())
	return re != nil && !reflect.DeepEqual(re.FindAllStringSubmatchIndex(path, -1), re.FindAllStringSubmatchIndex(other, -1))
}
