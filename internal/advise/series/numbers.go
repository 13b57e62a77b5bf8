package series

import (
	"fmt"
	"regexp"
	"strings"
)

// notation records which decimal marks a file is known to use.
type notation struct{ point, comma bool }

var (
	withPoint = regexp.MustCompile(`^[-+]?(\d+|[1-9]\d{0,2}(,\d{2,3})*,\d{3})(\.\d*)?([eE][-+]?\d+)?$`) // 1,234.5
	withComma = regexp.MustCompile(`^[-+]?(\d+|[1-9]\d{0,2}(\.\d{3})+)(,\d*)?([eE][-+]?\d+)?$`)         // 1.234,5
)

// observe records the decimal mark of a number that can be read in only one way.
func (n *notation) observe(digits string) {
	if !strings.ContainsAny(digits, ".,") {
		return
	}
	point, comma := withPoint.MatchString(digits), withComma.MatchString(digits)
	n.point, n.comma = n.point || point && !comma, n.comma || comma && !point
}

// normalize rewrites a number for strconv. The file's other numbers decide what 1,234 means.
// Without such evidence, 1.234 is a fraction, as in all unformatted exports.
func (n notation) normalize(digits string) (string, error) {
	var own notation
	if own.observe(digits); own.point || own.comma {
		n = own
	}
	switch {
	case !strings.ContainsAny(digits, ".,") || !withPoint.MatchString(digits) && !withComma.MatchString(digits):
		return digits, nil
	case n.comma && !n.point:
		return strings.Replace(strings.ReplaceAll(digits, ".", ""), ",", ".", 1), nil
	case !n.comma && (n.point || !strings.Contains(digits, ",")):
		return strings.ReplaceAll(digits, ",", ""), nil
	}
	return "", fmt.Errorf("the number %q is ambiguous, because its separator could mark decimals or thousands; export the data without "+
		"number formatting", digits)
}
