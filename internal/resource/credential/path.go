package credential

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	emailAddress = regexp.MustCompile(`.(@|%40).*\.[a-zA-Z]{2,}`)
	// secretAction matches a segment that a one-time code usually follows.
	secretAction = regexp.MustCompile(`(?i)reset|confirm|invit|activat|unsubscribe|magic|otp`)
)

// StandIns returns the texts that can replace a segment of a logged path, the best one first, or nil if the segment is harmless.
// The last one keeps the segment's form, for routes that test it with a regular expression.
// Unlike a mask, a stand-in has no digest, because an email address is easy to guess.
func StandIns(segments []string, i int) []string {
	const minTokenDigits, minNumber = 4, 9
	segment := segments[i]
	digits := 0
	for _, r := range segment {
		if unicode.IsDigit(r) {
			digits++
		}
	}
	isAnnounced := i > 0 && (levelOf(segments[i-1]) > unnamed || secretAction.MatchString(segments[i-1]))
	isCode := isAnnounced && (digits >= minTokenDigits || digits > 0 && !isPlainWord(segment))
	isToken := isRandom(segment) || len(segment) >= minRandom && digits >= minTokenDigits || digits >= minNumber
	name, value, isParameter := strings.Cut(segment[strings.LastIndex(segment, ";")+1:], "=")
	isCredential := isParameter && levelOf(name).covers(value)
	if !isCode && !isToken && !isCredential && !emailAddress.MatchString(segment) {
		return nil
	}
	return []string{maskWord, formOf(segment)}
}

var percentEscape = regexp.MustCompile(`%[0-9A-Fa-f]{2}|\.[a-z]{2,4}$`)

// formOf keeps only the punctuation, the extension and the class of each character.
func formOf(segment string) string {
	return replaceBetween(percentEscape, segment, func(text, _ string) string {
		return strings.Map(func(r rune) rune {
			switch {
			case unicode.IsDigit(r):
				return '0'
			case unicode.IsUpper(r):
				return 'A'
			case unicode.IsLetter(r):
				return 'a'
			}
			return r
		}, text)
	})
}

// AsReported rewrites a request that a user or an earlier release wrote down, where a report has a mask or stand-in for the same value.
// The text is a path, which a method can precede and headers can follow.
func AsReported(written, reported string) string {
	if written == "" || strings.Count(written, " ") != strings.Count(reported, " ") {
		return written
	}
	words, others := strings.Split(written, " "), strings.Split(reported, " ")
	for w := range min(len(words), 2) {
		path, query, hasQuery := strings.Cut(words[w], "?")
		otherPath, _, _ := strings.Cut(others[w], "?")
		segments, shown := strings.Split(path, "/"), strings.Split(otherPath, "/")
		replaced := slices.Clone(segments)
		for i := 1; i < min(len(segments), len(shown)); i++ {
			if segments[i] != shown[i] && slices.Contains(StandIns(segments, i), shown[i]) {
				replaced[i] = shown[i]
			}
		}
		words[w] = strings.Join(replaced, "/")
		if hasQuery {
			words[w] += "?" + query
		}
	}
	written = strings.Join(words, " ")
	if len(written) != len(reported) {
		return written
	}
	return maskAligned(written, reported)
}
