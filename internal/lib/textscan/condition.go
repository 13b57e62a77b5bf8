package textscan

import (
	"regexp"
	"regexp/syntax"
	"slices"
)

// condition is true for each text that contains a match of a pattern.
// It passes only expressions that start with a literal to contains, which searches the text for them.
type condition func(contains func(*regexp.Regexp) bool) bool

func conditionOf(r *syntax.Regexp) condition {
	var parts []condition
	switch r.Op { //nolint:exhaustive // the other operators can match without a literal
	case syntax.OpLiteral:
		if literalLength(r) > 0 {
			return containing(r)
		}
	case syntax.OpAlternate:
		parts = conditionsOf(r.Sub)
		return func(contains func(*regexp.Regexp) bool) bool {
			return slices.ContainsFunc(parts, func(option condition) bool { return option(contains) })
		}
	case syntax.OpCapture, syntax.OpPlus:
		parts = conditionsOf(r.Sub)
	case syntax.OpConcat:
		parts = conditionsOf(r.Sub)
		// A match also contains one of each end of the pattern, such as "kind: *Service" for "^\s*kind: *Service".
		longest := slices.MaxFunc(r.Sub, func(a, b *syntax.Regexp) int { return literalLength(a) - literalLength(b) })
		if end := r.Sub[slices.Index(r.Sub, longest):]; literalLength(longest) > 0 && len(end) > 1 {
			parts = append(parts, containing(&syntax.Regexp{Op: syntax.OpConcat, Sub: end}))
		}
	}
	return func(contains func(*regexp.Regexp) bool) bool {
		return !slices.ContainsFunc(parts, func(part condition) bool { return !part(contains) })
	}
}

func conditionsOf(parts []*syntax.Regexp) (conditions []condition) {
	for _, part := range parts {
		conditions = append(conditions, conditionOf(part))
	}
	return conditions
}

func containing(r *syntax.Regexp) condition {
	expression := regexp.MustCompile(r.String())
	return func(contains func(*regexp.Regexp) bool) bool { return contains(expression) }
}

// literalLength is 0 unless package regexp can search for the expression as a literal.
func literalLength(r *syntax.Regexp) int {
	if r.Op != syntax.OpLiteral || r.Flags&syntax.FoldCase != 0 {
		return 0
	}
	return len(r.Rune)
}
