package calls

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"

	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

// samples are strings that a matcher takes, at least one.
func (p *Proxy) samples(m *matcherv3.StringMatcher) []string {
	switch m := m.GetMatchPattern().(type) {
	case *matcherv3.StringMatcher_Exact:
		return []string{m.Exact}
	case *matcherv3.StringMatcher_Prefix:
		return []string{m.Prefix, m.Prefix + Anything}
	case *matcherv3.StringMatcher_Suffix:
		return []string{Anything + m.Suffix}
	case *matcherv3.StringMatcher_Contains:
		return []string{m.Contains}
	case *matcherv3.StringMatcher_SafeRegex:
		if list := p.examples(m.SafeRegex.GetRegex()); len(list) > 0 {
			return list
		}
	}
	return []string{Anything}
}

const (
	maxExamples      = 4096 // for one expression; a list of this length is incomplete
	maxExampleLength = 4096 // nested repetitions grow exponentially
	maxCombinations  = 64   // of the parts of a sequence; beyond it, one part varies at a time
	// maxListedClass is the size up to which every member of a character class is used. The parser
	// turns alternatives such as de|da into d[ae], so small classes are often lists of words.
	maxListedClass = 25
)

// Examples returns strings that match a regular expression, with at least one for each alternative.
func (a *Analyzer) Examples(expression string) []string { return a.matcher.examples(expression) }

// examples returns strings that match a regular expression: a shortest one first, then at least one
// for each alternative, optional part and repetition. Two different expressions can still accept
// each other's examples.
func (p *Proxy) examples(expression string) []string {
	list, known := p.exampleCache[expression]
	if known {
		return slices.Clone(list)
	}
	if tree, err := syntax.Parse(expression, syntax.Perl); err == nil {
		seen := map[string]bool{}
		for _, text := range expand(tree) {
			if !seen[text] && len(list) < maxExamples && p.full(expression, text) == yes {
				seen[text], list = true, append(list, text)
			}
		}
	}
	p.exampleCache[expression] = list
	return slices.Clone(list)
}

// expand returns at least one candidate for a node. It ignores anchors and word boundaries.
func expand(node *syntax.Regexp) (list []string) {
	switch node.Op {
	case syntax.OpLiteral:
		if list = []string{string(node.Rune)}; node.Flags&syntax.FoldCase != 0 {
			list = []string{strings.ToLower(list[0]), strings.ToUpper(list[0])}
		}
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		list = expandClass(node)
	case syntax.OpCapture, syntax.OpAlternate:
		for _, sub := range node.Sub {
			list = append(list, expand(sub)...)
		}
	case syntax.OpQuest:
		list = expandRepeat(node.Sub[0], 0, 1)
	case syntax.OpStar:
		list = expandRepeat(node.Sub[0], 0, -1)
	case syntax.OpPlus:
		list = expandRepeat(node.Sub[0], 1, -1)
	case syntax.OpRepeat:
		list = expandRepeat(node.Sub[0], node.Min, node.Max)
	case syntax.OpConcat:
		list = []string{""}
		for _, sub := range node.Sub {
			list = concatenate(list, expand(sub))
		}
	default: // matches the empty string, or nothing
	}
	if len(list) == 0 {
		return []string{""}
	}
	return list
}

// concatenate joins each head with each tail or, if that is too many, uses each at least once.
func concatenate(heads, tails []string) (list []string) {
	for i, head := range heads {
		if i == 1 && len(heads)*len(tails) > maxCombinations {
			tails = tails[:1]
		}
		for _, tail := range tails {
			if len(list) < 2*maxExamples && len(head)+len(tail) <= maxExampleLength { // some candidates will not match
				list = append(list, head+tail)
			}
		}
	}
	return list
}

// expandRepeat expands between least and most repetitions. A negative most means any number.
func expandRepeat(node *syntax.Regexp, least, most int) (list []string) {
	if least == 0 {
		list = append(list, "")
	}
	units := expand(node)
	repeat := func(unit string, times int) string {
		return strings.Repeat(unit, min(times, maxExampleLength/max(len(unit), 1)))
	}
	if members := classMembers(node, "w0A-_./z9Z"); members != "" && most < 0 {
		// A run of characters is a name or an ID: try each kind of character, and all of them together.
		for _, member := range cmp.Or(classMembers(node, "w0A"), units[0]) {
			list = append(list, repeat(string(member), max(least, 1)))
		}
		return append(list, repeat(units[0], least)+members)
	}
	for _, unit := range units {
		list = append(list, repeat(unit, max(least, 1)))
	}
	if most < 0 {
		most = least + 2
	}
	if most > max(least, 1) {
		list = append(list, repeat(units[0], most))
	}
	return list
}

func expandClass(node *syntax.Regexp) []string {
	members, size := classMembers(node, "w0A"), 0
	for bounds := range slices.Chunk(node.Rune, 2) {
		size += int(bounds[1]-bounds[0]) + 1
	}
	for bounds := range slices.Chunk(node.Rune, 2) {
		for r := bounds[0]; r <= bounds[1] && (size <= maxListedClass || members == ""); r++ {
			if !strings.ContainsRune(members, r) {
				members += string(r)
			}
		}
	}
	return strings.Split(members, "")
}

// classMembers returns the candidates that a character class contains. It returns "" for other nodes.
func classMembers(node *syntax.Regexp, candidates string) string {
	if node.Op == syntax.OpAnyChar || node.Op == syntax.OpAnyCharNotNL {
		return candidates
	}
	return strings.Map(func(r rune) rune {
		for i := 0; node.Op == syntax.OpCharClass && i < len(node.Rune); i += 2 {
			if node.Rune[i] <= r && r <= node.Rune[i+1] {
				return r
			}
		}
		return -1
	}, candidates)
}
