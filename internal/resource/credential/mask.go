// Package credential finds the credentials in Istio resources, and replaces each one with a mask.
//
// A mask has the length of its credential, so that sizes stay exact, and ends with a short digest, so that a rotation is a
// difference. It depends on nothing else, so all inputs agree on it. Known matches requests as if nothing were masked.
package credential

import (
	"crypto/sha256"
	"encoding/base32"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
)

const (
	maskWord = "REDACTED"
	// minLength leaves room for a digest that makes a collision unlikely. Shorter values are words such as "true" or "admin".
	minLength = 6
	// From longLength, a mask is also valid base64url.
	longLength = 17
	// The digests have 20 and 35 bits.
	shortDigest, longDigest = 4, 7
)

var maskPattern = regexp.MustCompile(`REDACTED-+z[0-9a-v]{7}|(?:REDACTED-{0,3}|REDACTE|REDACT|REDAC|REDA|RED|RE|R)~[0-9a-v]{4}`)

// maskOf returns the mask of a secret. The length must be at least minLength.
func maskOf(secret string, length int) string {
	sum := sha256.Sum256([]byte(secret))
	digest := strings.ToLower(base32.HexEncoding.EncodeToString(sum[:5]))
	end := "~" + digest[:shortDigest]
	if length >= longLength {
		end = "z" + digest[:longDigest]
	}
	filler := maskWord + strings.Repeat("-", length)
	return filler[:length-len(end)] + end
}

// HasMask reports whether a text contains a mask.
func HasMask(text string) bool { return MightHaveMask(text) && maskPattern.MatchString(text) }

// MightHaveMask is a fast test. If it is false, so is HasMask.
func MightHaveMask(text string) bool {
	return strings.Contains(text, "~") || strings.Contains(text, maskWord)
}

// BeforeMask returns the part of a text before its first mask.
func BeforeMask(text string) string {
	if !HasMask(text) {
		return text
	}
	return text[:maskPattern.FindStringIndex(text)[0]]
}

// AreAlike reports whether two texts differ only in which values they mask.
func AreAlike(a, b string) bool { return len(a) == len(b) && maskAligned(a, b) == maskAligned(b, a) }

// MaskLike replaces each credential in a text whose mask occurs in another text.
func MaskLike(text, masked string) string {
	if !HasMask(masked) {
		return text
	}
	for _, mask := range slices.Compact(slices.Sorted(slices.Values(maskPattern.FindAllString(masked, -1)))) {
		for start, length := 0, len(mask); start+length <= len(text); start++ {
			if maskOf(text[start:start+length], length) == mask {
				text = text[:start] + mask + text[start+length:]
			}
		}
	}
	return text
}

// maskAligned is like MaskLike, for the credentials that are at the same position as their masks.
func maskAligned(text, masked string) string {
	if !HasMask(masked) {
		return text
	}
	for _, at := range maskPattern.FindAllStringIndex(masked, -1) {
		start, end := at[0], at[1]
		if end <= len(text) && maskOf(text[start:end], end-start) == masked[start:end] {
			text = text[:start] + masked[start:end] + text[end:]
		}
	}
	return text
}

// Masker masks texts, and remembers what it has replaced. The zero value is ready to use.
type Masker struct {
	// Keep reports a value that must stay, such as the placeholder of a variable. It can be nil.
	Keep func(value string) bool
	// Granted has the values that policies require, which are then masked in other resources too. It can be nil.
	Granted *Known
	// Format selects the masks that the files of an earlier snapshot format and its release have. 0 selects the current masks.
	Format int

	values  map[string]string // by mask
	granted map[string]bool   // masks
	configs map[string]string // masked configurations, which every proxy repeats
	purpose purpose           // of the current value
	edits   int
	levels  map[string]level // of the variables, which every proxy repeats
	uses    *uses            // nil unless the matches are recorded
}

// Known returns the credentials that the Masker has replaced, or nil.
func (m *Masker) Known() *Known { return newKnown(m.values, m.granted, nil) }

// Scrub replaces the credentials that the Masker has seen, wherever they occur in a message.
func (m *Masker) Scrub(message string) string { return m.urls(m.hide(message), false) }

func (m *Masker) hide(text string) string {
	for _, mask := range longestFirst(m.values) {
		text = strings.ReplaceAll(text, m.values[mask], mask)
	}
	return text
}

func (m *Masker) canMask(secret string) bool {
	return len(secret) >= minLength && !HasMask(secret) && (m.Keep == nil || !m.Keep(secret))
}

func (m *Masker) mask(secret string) string {
	if !m.canMask(secret) {
		return secret
	}
	return m.record(maskOf(secret, len(secret)), secret)
}

func (m *Masker) record(masked, secret string) string {
	if m.values == nil {
		m.values = map[string]string{}
	}
	m.values[masked] = secret
	m.edits++
	return masked
}

// MaskHeader masks the value of a header that no resource supplies, such as one in a user's request.
func MaskHeader(name, value string) string { return maskSent(name, value, headerLevel(name)) }

// maskSent keeps the values that routes show, and the encoded claims that proxies add.
func maskSent(name, value string, l level) string {
	if l <= unnamed && isEncodedJSON(strings.TrimRight(value, "=")) {
		return value
	}
	m := Masker{purpose: selects}
	return m.paths(m.value(value, m.adjust(name, value, l)))
}

// MaskAttribute is like MaskHeader, for the key of a policy's condition, such as request.headers[x-api-key].
func MaskAttribute(key, value string) string {
	pair, _ := pairOf(map[string]any{"key": key, "value": value}, place{parent: "when"})
	return maskSent(pair.name, value, pair.level)
}

// MaskQuery masks the credentials in the path and query of a request. It also accepts a URL.
func MaskQuery(path string) string {
	m := Masker{purpose: selects}
	return m.paths(m.query(path))
}

// MaskURLs masks the passwords, parameters and random path segments of the URLs in a text.
func MaskURLs(text string) string { return new(Masker).urls(text, true) }

// MaskExpression masks the random literals of a regular expression.
func MaskExpression(expression string) string {
	var m Masker
	return maskLiterals(expression, func(literal string) string { return m.segments(literal) })
}

// finder is a regular expression of package regexp or textscan.
type finder interface {
	FindAllStringSubmatchIndex(text string, n int) [][]int
}

// replaceGroups replaces the last group of each match. edit receives all groups.
func replaceGroups(pattern finder, text string, edit func(groups []string) string) string {
	var out strings.Builder
	done := 0
	for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
		out.WriteString(text[done:at[len(at)-2]])
		out.WriteString(edit(textscan.Groups(text, at)))
		done = at[len(at)-1]
	}
	if done == 0 {
		return text
	}
	return out.String() + text[done:]
}

// replaceBetween edits the pieces of a text between the separators. next is the separator after a piece, or empty.
func replaceBetween(separator *regexp.Regexp, text string, edit func(piece, next string) string) string {
	var out strings.Builder
	done := 0
	for _, at := range separator.FindAllStringIndex(text, -1) {
		next := text[at[0]:at[1]]
		out.WriteString(edit(text[done:at[0]], next))
		out.WriteString(next)
		done = at[1]
	}
	return out.String() + edit(text[done:], "")
}
