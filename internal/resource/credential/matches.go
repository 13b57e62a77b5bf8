package credential

import (
	"maps"
	"slices"
	"strings"
)

// Matches says which masked values match which patterns, by pattern and value. A snapshot file stores it instead of the credentials.
type Matches map[Pattern]map[string]bool

// Known returns the knowledge of a snapshot file, or nil.
func (m Matches) Known() *Known { return newKnown(nil, m) }

func (m Matches) set(p Pattern, value string, matches bool) {
	if m[p] == nil {
		m[p] = map[string]bool{}
	}
	m[p][value] = matches
}

// lookUp also decides for a simulated request, which extends a stored value, such as a prefix, with arbitrary text.
func (m Matches) lookUp(p Pattern, value string) (matches, isKnown bool) {
	if matches, isKnown = m[p][value]; isKnown {
		return matches, true
	}
	for stored, matched := range m[p] {
		if strings.Contains(value, stored) {
			isKnown = true
			matches = matches || matched && p.Kind != Exact && (p.Kind == Regex || Pattern{p.Kind, stored}.MatchesLiterally(value))
		}
	}
	return matches, isKnown
}

// uses has the values and conditions of each header, parameter or claim.
type uses struct {
	patterns map[string]map[Pattern]bool
	values   map[string]map[string]bool // only those with a mask
}

func (u *uses) add(name string, p Pattern) {
	if u == nil || name == "" {
		return
	}
	name = strings.ToLower(name)
	if p.Kind == wildcard {
		p = fromWildcard(p.Text)
	}
	if u.patterns[name] == nil {
		u.patterns[name], u.values[name] = map[Pattern]bool{}, map[string]bool{}
	}
	u.patterns[name][p] = true
	literals := []string{p.Text}
	if p.Kind == Regex {
		literals = regexSyntax.Split(p.Text, -1)
	}
	for _, literal := range literals {
		if HasMask(literal) {
			u.values[name][literal] = true
		}
	}
}

// fromWildcard follows HeaderMatcher in Istio's pilot/pkg/security/authz/matcher/header.go.
func fromWildcard(text string) Pattern {
	if suffix, found := strings.CutPrefix(text, "*"); found {
		return Pattern{Suffix, suffix}
	}
	if prefix, found := strings.CutSuffix(text, "*"); found {
		return Pattern{Prefix, prefix}
	}
	return Pattern{Exact, text}
}

// MatchesIn evaluates the conditions in masked specs, as JSON, for the masked values of the same header in those specs.
// It omits the results that the masks alone decide.
func (k *Known) MatchesIn(specs [][]byte) Matches {
	m := Masker{uses: &uses{patterns: map[string]map[Pattern]bool{}, values: map[string]map[string]bool{}}}
	for _, spec := range specs {
		m.JSON(spec)
	}
	matches := Matches{}
	for name, patterns := range m.uses.patterns {
		values := slices.Collect(maps.Keys(m.uses.values[name]))
		for p := range patterns {
			if p.Kind == Exact { // equal values have equal masks
				continue
			}
			for _, value := range values {
				if p.isPeerOf(value) {
					continue
				}
				if matched, isKnown := k.Match(p, value); isKnown {
					matches.set(p, value, matched)
				}
			}
		}
	}
	return matches
}

// isPeerOf is true for two prefixes or suffixes whose masks decide alone. A policy can list thousands of them.
func (p Pattern) isPeerOf(value string) bool {
	if p.Kind != Prefix && p.Kind != Suffix || len(value) != len(p.Text) {
		return false
	}
	return slices.EqualFunc(maskPattern.FindAllStringIndex(p.Text, -1), maskPattern.FindAllStringIndex(value, -1), slices.Equal)
}
