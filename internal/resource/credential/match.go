package credential

import (
	"regexp"
	"slices"
	"strings"
)

// Kind is how a Pattern matches. Snapshot files store the values.
type Kind int

// The kinds of Envoy's string matchers.
const (
	Exact Kind = iota
	Prefix
	Suffix
	Contains
	Regex // matches the complete value

	wildcard // a policy's value, which istiod converts to one of the other kinds
)

// Pattern is a condition on a value. Its text can contain masks.
type Pattern struct {
	Kind Kind
	Text string
}

// Match evaluates a pattern as if neither it nor the value were masked. isKnown is false if that needs a credential that k lacks.
func (k *Known) Match(p Pattern, value string) (matches, isKnown bool) {
	if p.Kind == Regex && !HasMask(value) && p.MatchesLiterally(value) { // such as an example in another case, for (?i)
		return true, true
	}
	open, openValue := Pattern{p.Kind, k.Reveal(p.Text)}, k.Reveal(value)
	if p.Kind == Regex || p.Kind == Contains {
		matches, isKnown = open.matchAnywhere(openValue)
	} else {
		matches, isKnown = open.matchAligned(openValue)
	}
	if isKnown || k == nil {
		return matches, isKnown
	}
	return k.matches.lookUp(p, value)
}

// MatchesLiterally treats a mask like any other text.
func (p Pattern) MatchesLiterally(value string) bool {
	switch p.Kind {
	case Prefix:
		return strings.HasPrefix(value, p.Text)
	case Suffix:
		return strings.HasSuffix(value, p.Text)
	case Contains:
		return strings.Contains(value, p.Text)
	case Regex:
		matches, _ := regexp.MatchString(`\A(?:`+p.Text+`)\z`, value) // an invalid expression matches nothing
		return matches
	default:
		return value == p.Text
	}
}

// unknownByte replaces the characters that a mask hides. No header can contain it.
const unknownByte = "\x00"

// matchAnywhere looks for the pattern's credentials in the value, all together and one by one, because they can overlap.
func (p Pattern) matchAnywhere(value string) (matches, isKnown bool) {
	for _, masks := range append(maskPattern.FindAllString(p.Text, -1), p.Text) {
		if matches, _ = p.matchHidden(MaskLike(value, masks)); matches {
			return true, true
		}
	}
	return p.matchHidden(value)
}

// matchHidden decides what does not depend on the characters behind the masks. A mask on both sides is like any other text.
func (p Pattern) matchHidden(value string) (matches, isKnown bool) {
	blanked := maskPattern.ReplaceAllStringFunc(value, func(mask string) string {
		if strings.Contains(p.Text, mask) {
			return mask
		}
		return strings.Repeat(unknownByte, len(mask))
	})
	matches = p.MatchesLiterally(blanked) && p.MatchesLiterally(value)
	visible, _, isHidden := strings.Cut(blanked, unknownByte)
	if matches || !isHidden {
		return matches, true
	}
	expression, err := regexp.Compile(strings.TrimPrefix(p.Text, "^"))
	if p.Kind != Regex || err != nil {
		return false, false
	}
	start, _ := expression.LiteralPrefix()
	start, _, _ = strings.Cut(maskPattern.ReplaceAllString(start, unknownByte), unknownByte)
	return false, !strings.HasPrefix(start, visible) && !strings.HasPrefix(visible, start)
}

// matchAligned compares an exact value, a prefix or a suffix with the part of the value that it covers.
func (p Pattern) matchAligned(value string) (matches, isKnown bool) {
	if len(p.Text) > len(value) || p.Kind == Exact && len(p.Text) != len(value) {
		return false, true
	}
	offset := 0
	if p.Kind == Suffix {
		offset = len(value) - len(p.Text)
	}
	end := offset + len(p.Text)
	value = value[:offset] + maskAligned(value[offset:], p.Text)
	p.Text = maskAligned(p.Text, value[offset:])
	own, others := maskPattern.FindAllStringIndex(p.Text, -1), maskPattern.FindAllStringIndex(value, -1)
	// A mask can be compared with the same range of the other side, whether that is a mask or plain text, but not with a part of a mask.
	isOpen := make([]bool, len(value))
	for _, other := range others {
		overlapsPartly := func(mask []int) bool {
			from, to := mask[0]+offset, mask[1]+offset
			return from < other[1] && other[0] < to && (from != other[0] || to != other[1])
		}
		if other[0] < offset || other[1] > end {
			fill(isOpen[other[0]:other[1]])
		}
		for _, mask := range own {
			if overlapsPartly(mask) {
				fill(isOpen[min(other[0], mask[0]+offset):max(other[1], mask[1]+offset)])
			}
		}
	}
	for i := offset; i < end; i++ {
		if !isOpen[i] && value[i] != p.Text[i-offset] {
			return false, true
		}
	}
	isKnown = !slices.Contains(isOpen[offset:end], true)
	return isKnown, isKnown
}

func fill(flags []bool) {
	for i := range flags {
		flags[i] = true
	}
}
