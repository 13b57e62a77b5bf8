package prometheus

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Selector is a list of PromQL label matchers.
type Selector []string

var firstMatcher = regexp.MustCompile(`^([a-zA-Z_]\w*)\s*(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*"|'[^'\\]*'|[^\s,"'{}=~]+)\s*(?:,\s*|$)`)

// ParseSelector accepts matchers such as cluster="east",env!="dev". Braces and quotes are optional, because shells remove quotes.
func ParseSelector(text string) (Selector, error) {
	rest := strings.TrimSpace(text)
	if strings.HasPrefix(rest, "{") && strings.HasSuffix(rest, "}") {
		rest = strings.TrimSpace(rest[1 : len(rest)-1])
	}
	var s Selector
	for rest != "" {
		match := firstMatcher.FindStringSubmatch(rest)
		if match == nil {
			return nil, fmt.Errorf(`%q is not a label matcher, such as cluster="east"`, rest)
		}
		label, operator := match[1], match[2]
		value, err := unquote(match[3])
		if err == nil && strings.HasSuffix(operator, "~") {
			_, err = regexp.Compile(value)
		}
		if err != nil {
			return nil, fmt.Errorf("invalid value for the label %s: %w", label, err)
		}
		s = s.with(label, operator, value)
		rest = rest[len(match[0]):]
	}
	return s, nil
}

func unquote(value string) (string, error) {
	if strings.HasPrefix(value, `"`) {
		return strconv.Unquote(value)
	}
	return strings.Trim(value, "'"), nil
}

func (s Selector) with(label, operator, value string) Selector {
	return append(slices.Clip(s), label+operator+strconv.Quote(value))
}

// String returns the matchers in braces, or nothing if there are none.
func (s Selector) String() string {
	if len(s) == 0 {
		return ""
	}
	return "{" + strings.Join(s, ",") + "}"
}
