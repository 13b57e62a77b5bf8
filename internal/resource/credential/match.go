package credential

import (
	"regexp"
	"slices"
	"strings"
	"sync"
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
	Kind        Kind
	Text        string
	IgnoresCase bool // never set for a regular expression
}

// openText is a text with the credentials that are known. A policy can compare each of a thousand keys with all the others.
type openText struct {
	text   string
	masks  [][]int               // the ranges of those that remain
	regexp func() *regexp.Regexp // for the complete value; nil if the text is invalid
}

func (k *Known) open(text string) *openText {
	if k != nil {
		cached, _ := k.opened.Load(text)
		if open, isCached := cached.(*openText); isCached {
			return open
		}
	}
	open := &openText{text: k.Reveal(text)}
	open.masks = maskPattern.FindAllStringIndex(open.text, -1)
	open.regexp = sync.OnceValue(func() *regexp.Regexp {
		compiled, _ := regexp.Compile(`\A(?:` + open.text + `)\z`) // an invalid expression matches nothing
		return compiled
	})
	if k != nil {
		k.opened.Store(text, open)
	}
	return open
}

// matches evaluates p with this text.
func (o *openText) matches(p Pattern, value string) bool {
	if p.Kind == Regex {
		return o.regexp() != nil && o.regexp().MatchString(value)
	}
	p.Text = o.text
	return p.MatchesLiterally(value)
}

// Match evaluates a pattern as if neither it nor the value were masked. isKnown is false if that needs a credential that k lacks.
func (k *Known) Match(p Pattern, value string) (matches, isKnown bool) {
	if p.Kind == Exact && len(p.Text) != len(value) {
		return false, true
	}
	pattern, sent := k.open(p.Text), k.open(value)
	if len(pattern.masks)+len(sent.masks) == 0 && pattern.matches(p, sent.text) {
		return true, true
	}
	if isExampleOf(p, value) {
		return true, true
	}
	isAligned := (p.Kind == Exact || p.Kind == Prefix) && !p.IgnoresCase && slices.EqualFunc(pattern.masks, sent.masks, slices.Equal)
	if isAligned || len(pattern.masks)+len(sent.masks) == 0 {
		return isAligned && pattern.matches(p, sent.text), true
	}
	open := Pattern{Kind: p.Kind, Text: pattern.text, IgnoresCase: p.IgnoresCase}
	matches, isKnown = k.lookUp(p, value, true)
	if isKnown {
		return matches, true
	}
	if p.Kind == Regex || p.Kind == Contains {
		matches, isKnown = open.matchAnywhere(sent.text)
	} else {
		matches, isKnown = open.matchAligned(sent.text)
	}
	if isKnown {
		return matches, true
	}
	matches, isKnown = k.lookUp(p, value, false)
	if isKnown {
		return matches, true
	}
	return k.lookUp(open, value, false) // an earlier format can have the pattern without a mask
}

// isExampleOf recognizes a simulated value that has the pattern's mask in another case.
func isExampleOf(p Pattern, value string) bool {
	mightIgnoreCase := p.IgnoresCase || p.Kind == Regex && strings.Contains(p.Text, "(?i")
	return mightIgnoreCase && MightHaveMask(strings.ToUpper(value)) && !HasMask(value) && p.MatchesLiterally(value)
}

// MatchesLiterally treats a mask like any other text.
func (p Pattern) MatchesLiterally(value string) bool {
	if p.IgnoresCase {
		p.Text, value = strings.ToLower(p.Text), strings.ToLower(value)
	}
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

// fillMasks fills the masks in a value that a pattern lacks with one character.
func fillMasks(value, pattern, filler string) string {
	return maskPattern.ReplaceAllStringFunc(value, func(mask string) string {
		if strings.Contains(pattern, mask) {
			return mask
		}
		return strings.Repeat(filler, len(mask))
	})
}

// WithOtherValues replaces the masks in a value that a pattern lacks with letters.
func WithOtherValues(value, pattern string) string { return fillMasks(value, pattern, "a") }

// matchHidden decides what does not depend on the characters behind the masks. A mask on both sides is like any other text.
func (p Pattern) matchHidden(value string) (matches, isKnown bool) {
	blanked := fillMasks(value, p.Text, unknownByte)
	matches = p.MatchesLiterally(blanked) && p.MatchesLiterally(value)
	visible, _, isHidden := strings.Cut(blanked, unknownByte)
	if matches || !isHidden {
		return matches, matches || !p.IgnoresCase || !HasMask(p.Text)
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
		if isOpen[i] || value[i] == p.Text[i-offset] {
			continue
		}
		if !p.IgnoresCase {
			return false, true
		}
		if isWithin(own, i-offset) || isWithin(others, i) { // another case has another digest
			isOpen[i] = true
		} else if !strings.EqualFold(value[i:i+1], p.Text[i-offset:i-offset+1]) {
			return false, true
		}
	}
	isKnown = !slices.Contains(isOpen[offset:end], true)
	return isKnown, isKnown
}

func isWithin(ranges [][]int, i int) bool {
	return slices.ContainsFunc(ranges, func(r []int) bool { return r[0] <= i && i < r[1] })
}

func fill(flags []bool) {
	for i := range flags {
		flags[i] = true
	}
}
