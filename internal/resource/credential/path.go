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
	// secretPath matches the paths in which a UUID or hash is a credential too.
	secretPath = regexp.MustCompile(`(?i)hook|callback|trigger|ingest|secret|token|/ping/`)
	// longRun matches the part of a segment that can be a key. It includes masks.
	longRun    = regexp.MustCompile(`([\w~-]{16,})`)
	grpcMethod = regexp.MustCompile(`^/[\w.]+\.[A-Z]\w*/[A-Z]\w*$`)
	pathInText = regexp.MustCompile(`^(?:\w+://[^/]*|\*)?(/[^?]*)`)
)

// PathName is the header that has the path of a request.
const PathName = ":path"

// MightBeInPath is a fast test for a path or its pattern. If it is false, JSON masks no segment.
func MightBeInPath(text string) bool { return len(text) > minRandom && longRun.MatchString(text) }

// pathsIn masks the path in a value or condition. Fields such as issuer have URLs that identify something, so they stay.
func (m *Masker) pathsIn(text string, at place) string {
	isURL := strings.Contains(text, "://")
	isIdentity := isURL && at.level == public && at.parent != "url" && at.parent != "uri"
	if m.isFormat19() || isIdentity || !strings.Contains(text, "/") && !at.isPath {
		return text
	}
	kind := at.kind
	switch at.parent {
	case "paths", "notpaths":
		kind = wildcard
	case "match": // of a rewrite
		kind = Regex
	}
	if kind == Regex && !isURL {
		l := pathLevel(text)
		text = maskLiterals(text, func(literal string) string { return m.runs(literal, l) })
	} else {
		text = m.paths(text)
	}
	if at.isPath {
		m.uses.addPath(Pattern{Kind: kind, Text: text})
	}
	return text
}

// paths masks the random segments of a path or URL.
func (m *Masker) paths(text string) string {
	if !MightBeInPath(text) || grpcMethod.MatchString(text) {
		return text
	}
	return replaceGroups(pathInText, text, func(groups []string) string {
		l := pathLevel(groups[0])
		return replaceBetween(valueSyntax, groups[1], func(piece, _ string) string { return m.runs(piece, l) })
	})
}

func pathLevel(path string) level {
	if secretPath.MatchString(path) {
		return unnamed
	}
	return described
}

func (m *Masker) runs(text string, l level) string {
	return replaceGroups(longRun, text, func(groups []string) string {
		if isCamelCase(groups[1]) {
			return groups[1]
		}
		return m.word(groups[1], l)
	})
}

var (
	operationName = regexp.MustCompile(`^[A-Za-z]+(V\d)?$`)
	camelWord     = regexp.MustCompile(`[A-Z]?[a-z]+`)
	shortWords    = strings.Fields(`as at by do id if in is my no of on or to up`)
)

// isCamelCase recognizes a name such as GetAPIKeyByUserID, which has as many capitals as a key.
func isCamelCase(text string) bool {
	const minWords, minLetters = 3, 3
	words := camelWord.FindAllString(text, -1)
	isNoWord := func(word string) bool {
		word = strings.ToLower(word)
		return !slices.Contains(shortWords, word) && (len(word) < minLetters || !strings.ContainsAny(word, "aeiouy"))
	}
	return len(words) >= minWords && operationName.MatchString(text) && !slices.ContainsFunc(words, isNoWord)
}

// StandIns returns the texts that can replace a segment of a logged path, the best one first, or nil if the segment is harmless.
// The second one keeps the segment's form, for routes that test it with a regular expression.
// These two have no digest, because an email address is easy to guess. A key gets its mask as a third, for a route that names it.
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
	return []string{maskWord, formOf(segment), new(Masker).runs(segment, pathLevel(strings.Join(segments, "/")))}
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
	if AreAlike(written, reported) {
		return reported
	}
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
	if AreAlike(written, reported) {
		return reported
	}
	return maskAligned(written, reported)
}
