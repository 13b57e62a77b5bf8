package prometheus

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// maxQueryBytes limits a URL-encoded query. Requests through the API server use GET, and nginx, as in Mimir's gateway,
// rejects a request line above 8 KiB (nginx.org, large_client_header_buffers). The rest is for the path and the other parameters.
const maxQueryBytes = 7500

func isTooLong(query string) bool { return len(url.QueryEscape(query)) > maxQueryBytes }

// queries returns the queries whose results together are the result of s.query.
// One exceeds maxQueryBytes only if the user's selector is long and cannot be divided.
func (s *subject) queries(selector Selector, period time.Duration) (queries []string) {
	for _, part := range selector.divide(func(part Selector) bool { return s.fits(part, period) }) {
		for terms := s.terms(part, period); len(terms) > 0; {
			count := 1
			for count < len(terms) && !isTooLong(s.union(terms[:count+1]...)) {
				count++
			}
			queries = append(queries, s.union(terms[:count]...))
			terms = terms[count:]
		}
	}
	return queries
}

// fits reports whether each term fits in a query of its own.
func (s *subject) fits(selector Selector, period time.Duration) bool {
	return !slices.ContainsFunc(s.terms(selector, period), func(term string) bool { return isTooLong(s.union(term)) })
}

// divide returns selectors that fit, and that together select the same series. If there are none, it returns s.
func (s Selector) divide(fits func(Selector) bool) []Selector {
	if fits(s) {
		return []Selector{s}
	}
	var parts []Selector
	for _, half := range s.halveLongestList() {
		parts = append(parts, half.divide(fits)...)
		if !fits(parts[len(parts)-1]) {
			return []Selector{s}
		}
	}
	if parts == nil {
		return []Selector{s}
	}
	return parts
}

// plainList matches a regular expression in which every vertical bar separates two complete alternatives.
var plainList = regexp.MustCompile(`^(?:[^()\[\]\\]|\\[^|Q])+$`)

// halveLongestList divides a matcher such as namespace=~"a|b|c". It returns nil if there is none.
func (s Selector) halveLongestList() (halves []Selector) {
	longest := 1
	for i, matcher := range s {
		match := firstMatcher.FindStringSubmatch(matcher)
		pattern, _ := unquote(match[3]) // Selector.with quoted it
		values := strings.Split(pattern, "|")
		if match[2] != "=~" || len(values) <= longest || !plainList.MatchString(pattern) {
			continue
		}
		longest = len(values)
		others := slices.Concat(s[:i], s[i+1:])
		halves = []Selector{
			others.with(match[1], "=~", strings.Join(values[:longest/2], "|")),
			others.with(match[1], "=~", strings.Join(values[longest/2:], "|")),
		}
	}
	return halves
}

// halvingPattern returns a regular expression that matches about half of the values, or "" if it cannot separate them.
// It tests one character, so its length does not depend on the mesh.
func halvingPattern[S ~string](values []S) (pattern string) {
	const longestHostname = 253
	var columns [longestHostname][]rune
	for _, value := range values {
		characters := []rune(string(value))
		for position, character := range characters[:min(len(characters), len(columns))] {
			columns[position] = append(columns[position], character)
		}
	}
	best := 0 // the size of the smaller half
	for position, column := range columns {
		slices.Sort(column)
		for i, character := range column {
			isLast := i+1 == len(column) || column[i+1] != character
			smaller := min(i+1, len(values)-i-1)
			if isLast && smaller > best {
				best = smaller
				pattern = fmt.Sprintf(".{%d}[%s-%s].*", position, inClass(column[0]), inClass(character))
			}
		}
	}
	return pattern
}

// inClass escapes a character for a character class.
func inClass(character rune) string {
	if strings.ContainsRune(`\[]^-:`, character) {
		return `\` + string(character)
	}
	return string(character)
}
