package report

import (
	"strings"
	"unicode/utf8"
)

// statements are sentences without their periods, most severe first. They start in lowercase.
type statements []string

func (s *statements) state(statement string) { *s = append(*s, statement) }

func (s statements) sentences() string {
	return strings.Join(mapped(s, func(statement string) string { return endSentence(upperFirst(statement)) }), " ")
}

func endSentence(text string) string {
	if strings.HasSuffix(text, "?") || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

func upperFirst(phrase string) string {
	_, size := utf8.DecodeRuneInString(phrase)
	return strings.ToUpper(phrase[:size]) + phrase[size:]
}

// lowerFirst takes a sentence that starts with an English word.
func lowerFirst(sentence string) string { return strings.ToLower(sentence[:1]) + sentence[1:] }

func joinSentences(sentences ...string) string {
	return strings.Join(withoutEmpty(sentences), " ")
}

func verb(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// afterLabel is like sentences, but starts in lowercase.
func (s statements) afterLabel() string {
	first, rest := split(s, 1)
	return joinSentences(append(mapped(first, endSentence), statements(rest).sentences())...)
}
