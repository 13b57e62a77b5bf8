package calls

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// Characters that are tried in a run that excludes them, the most plausible first.
const (
	pathOutsiders  = "/.-0w"
	valueOutsiders = "-.0w"
)

const maxNearMisses = 16 // for one expression

// withNearMisses adds the near misses of a regular expression to the counterexamples of a condition.
// They match a broader condition that the expression may replace: /u/w/w matches the prefix /u/,
// but not /u/[^/]+.
func (p *Proxy) withNearMisses(counterexamples []any, expression, outsiders string) []any {
	if expression == "" {
		return counterexamples
	}
	key := "\x00" + outsiders + "\x00" + expression
	list, known := p.exampleCache[key]
	if !known {
		list = p.nearMisses(expression, outsiders)
		p.exampleCache[key] = list
	}
	return slices.Concat(counterexamples, values(list))
}

func (p *Proxy) nearMisses(expression, outsiders string) (list []string) {
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil
	}
	for _, text := range violate(tree, outsiders) {
		if len(list) < maxNearMisses && !slices.Contains(list, text) && p.full(expression, text) == no {
			list = append(list, text)
		}
	}
	return list
}

// violate returns examples of a node in which one repetition is too long, or has a character that it excludes.
func violate(node *syntax.Regexp, outsiders string) (list []string) {
	switch node.Op {
	case syntax.OpCapture, syntax.OpAlternate:
		for _, sub := range node.Sub {
			list = append(list, violate(sub, outsiders)...)
		}
	case syntax.OpConcat:
		parts := make([]string, len(node.Sub))
		for i, sub := range node.Sub {
			parts[i] = expand(sub)[0]
		}
		for i, sub := range node.Sub {
			for _, part := range violate(sub, outsiders) {
				list = append(list, strings.Join(parts[:i], "")+part+strings.Join(parts[i+1:], ""))
			}
		}
	case syntax.OpQuest, syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		list = violateRepeat(node, outsiders)
	default: // a literal or a single character, which the examples of other conditions already violate
	}
	list = slices.DeleteFunc(list, func(text string) bool { return len(text) > maxExampleLength })
	return list[:min(len(list), maxCombinations)]
}

func violateRepeat(node *syntax.Regexp, outsiders string) []string {
	sub := node.Sub[0]
	units := expand(sub)
	unit, list := units[min(1, len(units)-1)], violate(sub, outsiders)
	if units[0] != "" {
		unit = units[0]
	}
	if node.Op == syntax.OpRepeat && node.Max >= 0 {
		list = append(list, strings.Repeat(unit, node.Max+1))
	}
	members := classMembers(sub, outsiders)
	if i := strings.IndexFunc(outsiders, func(r rune) bool { return !strings.ContainsRune(members, r) }); i >= 0 &&
		sub.Op == syntax.OpCharClass && node.Op != syntax.OpQuest {
		list = append(list, strings.Repeat(unit, max(node.Min, 1))+outsiders[i:i+1]+unit)
	}
	return list
}
