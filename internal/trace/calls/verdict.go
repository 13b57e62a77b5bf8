package calls

import (
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// verdict is whether a matcher holds; maybe: it depends on what is not known.
type verdict int8

const (
	no verdict = iota
	maybe
	yes
)

func (v verdict) not() verdict { return yes - v }

func is(b bool) verdict {
	if b {
		return yes
	}
	return no
}

func anyOf[T any](list []T, holds func(T) verdict) verdict {
	v := no
	for _, x := range list {
		if v = max(v, holds(x)); v == yes {
			return yes
		}
	}
	return v
}

func allOf[T any](list []T, holds func(T) verdict) verdict {
	v := yes
	for _, x := range list {
		if v = min(v, holds(x)); v == no {
			return no
		}
	}
	return v
}

// maxProgram is the largest regular expression, in instructions, that Istio lets
// its proxies compile (re2.max_program_size.error_level in its bootstrap).
const maxProgram = 32768

// compile reads a regular expression. Go's are RE2's, as Envoy's: their time grows
// with their size and the text alone. nil: it is refused.
func (p *Proxy) compile(text string) *regexp.Regexp {
	re, known := p.expressions[text]
	if !known {
		if tree, err := syntax.Parse(text, syntax.Perl); err == nil {
			if program, err := syntax.Compile(tree.Simplify()); err == nil && len(program.Inst) <= maxProgram {
				re, _ = regexp.Compile(text)
			}
		}
		p.expressions[text] = re
	}
	return re
}

// full matches whole strings, as all of Envoy's matchers do.
func (p *Proxy) full(text, s string) verdict {
	if v, isMasked := p.masked(credential.Pattern{Kind: credential.Regex, Text: text}, s); isMasked && p.compile(text) != nil {
		return v
	}
	key := [2]string{text, s}
	v, known := p.memo.matches[key]
	if !known {
		v = maybe
		if re := p.compile(`\A(?:` + text + `)\z`); re != nil {
			v = is(re.MatchString(s))
		}
		remember(&p.memo.matches, key, v)
	}
	return v
}

// text matches a string (Envoy source/common/common/matchers.cc).
func (p *Proxy) text(m *matcherv3.StringMatcher, s string) verdict {
	if v, isMasked := p.maskedText(m, s); isMasked {
		return v
	}
	lower := func(s string) string { return s }
	if m.GetIgnoreCase() {
		lower = strings.ToLower
	}
	switch as := m.GetMatchPattern().(type) {
	case *matcherv3.StringMatcher_Exact:
		return is(lower(s) == lower(as.Exact))
	case *matcherv3.StringMatcher_Prefix:
		return is(strings.HasPrefix(lower(s), lower(as.Prefix)))
	case *matcherv3.StringMatcher_Suffix:
		return is(strings.HasSuffix(lower(s), lower(as.Suffix)))
	case *matcherv3.StringMatcher_Contains:
		return is(strings.Contains(lower(s), lower(as.Contains)))
	case *matcherv3.StringMatcher_SafeRegex:
		return p.full(as.SafeRegex.GetRegex(), s)
	}
	return maybe
}

// eachHeader is like header, but matches the values of a repeated header separately in the releases that do so.
func (p *Proxy) eachHeader(m *routev3.HeaderMatcher, r *request, since Version) verdict {
	values := r.values(m.GetName())
	if values == nil || !p.version().has(since) || testsPresence(m) {
		return p.header(m, r)
	}
	v := anyOf(values, func(value string) verdict { return p.headerValue(m, value) })
	if m.GetInvertMatch() {
		return v.not()
	}
	return v
}

func testsPresence(m *routev3.HeaderMatcher) bool {
	_, explicit := m.GetHeaderMatchSpecifier().(*routev3.HeaderMatcher_PresentMatch)
	return explicit || m.GetHeaderMatchSpecifier() == nil
}

// header matches one header of a request (Envoy source/common/http/header_utility.cc).
func (p *Proxy) header(m *routev3.HeaderMatcher, r *request) verdict {
	if p.memo.methodTests != nil && strings.EqualFold(m.GetName(), methodAttribute.name) {
		*p.memo.methodTests = append(*p.memo.methodTests, m)
	}
	value, there := r.header(m.GetName())
	if !there && r.assumesSupplied && r.supplied.has(p, m.GetName()) {
		return maybe
	}
	present, aboutPresence := m.GetHeaderMatchSpecifier() == nil || m.GetPresentMatch(), testsPresence(m)
	if !there && !m.GetTreatMissingHeaderAsEmpty() {
		return is(aboutPresence && present == m.GetInvertMatch())
	}
	v := is(present)
	if !aboutPresence && value == unknownAddress && strings.EqualFold(m.GetName(), ExternalAddressHeader) {
		return maybe
	}
	if !aboutPresence {
		if v = p.headerValue(m, value); value == generatedRequestID && v != p.headerValue(m, otherRequestID) {
			return maybe
		}
	}
	if m.GetInvertMatch() {
		return v.not()
	}
	return v
}

func (p *Proxy) headerValue(m *routev3.HeaderMatcher, value string) verdict {
	switch m := m.GetHeaderMatchSpecifier().(type) {
	case *routev3.HeaderMatcher_StringMatch:
		return p.text(m.StringMatch, value)
	case *routev3.HeaderMatcher_RangeMatch:
		n, err := strconv.ParseInt(value, 10, 64)
		return is(err == nil && n >= m.RangeMatch.GetStart() && n < m.RangeMatch.GetEnd())
	case *routev3.HeaderMatcher_ExactMatch:
		return max(is(m.ExactMatch == ""), p.literal(credential.Exact, m.ExactMatch, value))
	case *routev3.HeaderMatcher_PrefixMatch:
		return p.literal(credential.Prefix, m.PrefixMatch, value)
	case *routev3.HeaderMatcher_SuffixMatch:
		return p.literal(credential.Suffix, m.SuffixMatch, value)
	case *routev3.HeaderMatcher_ContainsMatch:
		return p.literal(credential.Contains, m.ContainsMatch, value)
	case *routev3.HeaderMatcher_SafeRegexMatch:
		return p.full(m.SafeRegexMatch.GetRegex(), value)
	}
	return maybe
}

// value matches a value of dynamic metadata, as encoding/json decodes it (Envoy
// source/common/common/matchers.cc).
func (p *Proxy) value(m *matcherv3.ValueMatcher, value any) verdict {
	switch m := m.GetMatchPattern().(type) {
	case *matcherv3.ValueMatcher_StringMatch:
		s, ok := value.(string)
		if !ok {
			return no
		}
		return p.text(m.StringMatch, s)
	case *matcherv3.ValueMatcher_BoolMatch:
		b, ok := value.(bool)
		return is(ok && b == m.BoolMatch)
	case *matcherv3.ValueMatcher_NullMatch_:
		return is(value == nil)
	case *matcherv3.ValueMatcher_PresentMatch:
		return is(m.PresentMatch == (value != nil))
	case *matcherv3.ValueMatcher_DoubleMatch:
		n, ok := value.(float64)
		if r := m.DoubleMatch.GetRange(); r != nil {
			return is(ok && n >= r.GetStart() && n < r.GetEnd())
		}
		return is(ok && n == m.DoubleMatch.GetExact())
	case *matcherv3.ValueMatcher_ListMatch:
		list, _ := value.([]any)
		return anyOf(list, func(each any) verdict { return p.value(m.ListMatch.GetOneOf(), each) })
	case *matcherv3.ValueMatcher_OrMatch:
		return anyOf(m.OrMatch.GetValueMatchers(), func(each *matcherv3.ValueMatcher) verdict { return p.value(each, value) })
	}
	return maybe
}

// metadata matches what filters have left for later ones.
func (p *Proxy) metadata(m *matcherv3.MetadataMatcher, of map[string]any) verdict {
	value := of[m.GetFilter()]
	for _, segment := range m.GetPath() {
		fields, _ := value.(map[string]any)
		value = fields[segment.GetKey()]
	}
	v := p.value(m.GetValue(), value)
	if m.GetInvert() {
		return v.not()
	}
	return v
}
