package credential

import (
	"maps"
	"slices"
	"strings"
)

// Matches says which masked values match which patterns. A snapshot file stores it instead of the credentials.
type Matches []*Table

// Table has the results of some patterns for some values, such as those of one header.
type Table struct {
	Values  []string             // sorted
	Matched map[Pattern][]string // for each pattern, the Values that match it, sorted
}

// Known returns the knowledge of a snapshot file, or nil.
func (m Matches) Known() *Known { return newKnown(nil, nil, m) }

// lookUp also decides for a simulated header, which extends a stored value, such as a prefix, with arbitrary text, unless isExact is set.
func (k *Known) lookUp(p Pattern, value string, isExact bool) (matches, isKnown bool) {
	if k == nil {
		return false, false
	}
	for _, table := range k.matches {
		matched, hasPattern := table.Matched[p]
		if !hasPattern {
			continue
		}
		if _, isStored := slices.BinarySearch(table.Values, value); isStored {
			_, matches = slices.BinarySearch(matched, value)
			return matches, true
		}
		if isExact || strings.HasPrefix(value, "/") {
			continue
		}
		isPart := func(stored string) bool { return strings.Contains(value, stored) }
		isKnown = isKnown || slices.ContainsFunc(table.Values, isPart)
		matches = matches || p.Kind != Exact && slices.ContainsFunc(matched, func(stored string) bool {
			return isPart(stored) && (p.Kind == Regex || Pattern{Kind: p.Kind, Text: stored}.MatchesLiterally(value))
		})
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
	if p.Kind != Exact { // equal values have equal masks
		u.patterns[name][p] = true
	}
	literals := []string{p.Text}
	if p.Kind == Regex {
		literals = regexSyntax.Split(p.Text, -1)
	} else {
		u.patterns[name][Pattern{Kind: p.Kind, Text: p.Text, IgnoresCase: true}] = true
	}
	for _, literal := range literals {
		if HasMask(literal) {
			u.values[name][literal] = true
		}
	}
}

// addPath also adds the paths that simulated requests derive from a prefix or suffix.
func (u *uses) addPath(p Pattern) {
	u.add(PathName, p)
	if u != nil && p.Kind != Regex && HasMask(p.Text) {
		for _, end := range []string{"", "x", "/", "/x"} {
			u.values[PathName][strings.Trim(p.Text, "*")+end] = true
		}
	}
}

// fromWildcard follows HeaderMatcher in Istio's pilot/pkg/security/authz/matcher/header.go.
func fromWildcard(text string) Pattern {
	if suffix, found := strings.CutPrefix(text, "*"); found {
		return Pattern{Kind: Suffix, Text: suffix}
	}
	if prefix, found := strings.CutSuffix(text, "*"); found {
		return Pattern{Kind: Prefix, Text: prefix}
	}
	return Pattern{Kind: Exact, Text: text}
}

// MatchesIn evaluates the conditions in masked specs, as JSON, for the masked values of the same header in those specs.
func (k *Known) MatchesIn(specs [][]byte) Matches {
	m := Masker{uses: &uses{patterns: map[string]map[Pattern]bool{}, values: map[string]map[string]bool{}}}
	for _, spec := range specs {
		m.JSON(spec)
	}
	var matches Matches
	for _, name := range slices.Sorted(maps.Keys(m.uses.patterns)) {
		matches = append(matches, k.tables(m.uses.patterns[name], slices.Sorted(maps.Keys(m.uses.values[name])))...)
	}
	return slices.DeleteFunc(matches, func(t *Table) bool { return len(t.Values) == 0 })
}

// tables returns one table for the values that k has, and one for each other value, because only some of its results are known.
func (k *Known) tables(patterns map[Pattern]bool, values []string) Matches {
	shared := &Table{Matched: map[Pattern][]string{}}
	tables := Matches{shared}
	var plain, lower []string
	for _, value := range values {
		if open := k.open(value); len(open.masks) == 0 {
			shared.Values = append(shared.Values, value)
			plain, lower = append(plain, open.text), append(lower, strings.ToLower(open.text))
			continue
		}
		own := &Table{Values: []string{value}, Matched: map[Pattern][]string{}}
		tables = append(tables, own)
		for p := range patterns {
			if matches, isKnown := k.Match(p, value); matches {
				own.Matched[p] = own.Values
			} else if isKnown {
				own.Matched[p] = nil
			}
		}
	}
	if len(plain) == 0 {
		return tables
	}
	for p := range patterns {
		open, texts := k.open(p.Text), plain
		if len(open.masks) > 0 {
			continue
		}
		if p.IgnoresCase {
			open, texts = &openText{text: strings.ToLower(open.text)}, lower
		}
		var matched []string
		for i, text := range texts {
			if open.matches(Pattern{Kind: p.Kind}, text) {
				matched = append(matched, shared.Values[i])
			}
		}
		shared.Matched[p] = matched
	}
	return tables
}
