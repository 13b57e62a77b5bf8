package credential

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Remember finds the credentials in a decoded YAML document, for IsInExcerpt.
// isOpaque marks a document without a schema, such as Helm values, in which any random text might be one.
func (m *Masker) Remember(document any, isOpaque bool) {
	text, _ := json.Marshal(document) // it has the types of encoding/json
	tree, _ := decode(text)
	at := place{}
	if isOpaque {
		at = place{level: unnamed, isOpaque: true}
	}
	if fields, _ := tree.(map[string]any); fields["kind"] == "Secret" {
		m.node([]any{fields["data"], fields["stringData"]}, place{level: certain, isOpaque: true})
	}
	m.node(tree, at)
}

// IsInExcerpt reports whether some lines of a file show a credential, even in a comment, or a line of one that the Masker knows.
func (m *Masker) IsInExcerpt(excerpt string) bool {
	for _, secret := range m.values {
		for line := range strings.Lines(secret) {
			if line = strings.TrimSpace(line); len(line) >= minLength && strings.Contains(excerpt, line) {
				return true
			}
		}
	}
	excerpt = keyField.ReplaceAllString(excerpt, "$1")
	return m.document(m.urls(excerpt, true), certain) != excerpt
}

// keyField matches a field named key, outside a comment. In a condition or a selector, its value is only a name.
// Remember finds the credentials in the others.
var keyField = regexp.MustCompile(`(?m)^([^#\n]*[\s{,"])key"?:`)

var (
	lineWord = regexp.MustCompile("[^\\s\"'`=:,;<>(){}\\[\\]#]+")
	// userAndPassword matches the argument of curl -u, an address without a scheme, and the password option of MySQL's clients.
	userAndPassword = regexp.MustCompile(`(?:\s-u\s*|--user[\s=])["']?[\w.-]+:\S{4}|[\w.-]+:[^\s/@]{4,}@[\w.-]|\s-p[^\s-]\S{5}`)
	// linkingWords can stand between the name of a credential and its value.
	linkingWords = strings.Fields(`- -- | |- is was value to now with of for the`)
	// scalarComment matches a comment, apart from its marker.
	scalarComment = regexp.MustCompile(`(?:^|\s)#(.*)`)
)

// IsInLine reports whether a line of a file might show a credential. before has the earlier lines.
// It reads the line as text in any syntax, so it is true more often than IsInExcerpt.
func (m *Masker) IsInLine(before []string, line string) bool {
	if m.IsInExcerpt(line) || userAndPassword.MatchString(line) {
		return true
	}
	wordsIn := func(text string) []string {
		return slices.DeleteFunc(lineWord.FindAllString(keyField.ReplaceAllString(text, "$1"), -1), func(word string) bool {
			return slices.Contains(linkingWords, word)
		})
	}
	name := ""
	if len(before) > 0 {
		earlier := wordsIn(before[len(before)-1])
		name = strings.Join(earlier[max(0, len(earlier)-1):], "")
	}
	for _, word := range wordsIn(line) {
		isKey := strings.Contains(line, word+": ") || strings.HasSuffix(strings.TrimSpace(line), word+":")
		if isRandomText(word) || !isKey && isValueOf(name, word) {
			return true
		}
		name = word
	}
	comment := scalarComment.FindStringSubmatch(line)
	return comment != nil && slices.ContainsFunc(wordsIn(comment[1]), looksLikePassword)
}

// isRandomText ignores the generated parts of hosts, and the hashes in image tags and names.
func isRandomText(word string) bool {
	return !hostPattern.MatchString(word) && (unnamed.covers(word) && !strings.Contains(word, "/") || described.covers(word))
}

// isValueOf reports whether a word that follows a name is a credential. Names of applications, such as token-service, are common in
// manifests, so a name must end with the word that makes it sensitive.
func isValueOf(name, word string) bool {
	words := wordsOf(name)
	isAddress := strings.Contains(name, "/") || isLocation(word, possible) || strings.Contains(word, "/ns/")
	if len(words) == 0 || len(word) < minLength || isAddress {
		return false
	}
	if last := words[len(words)-1]; last == "password" || last == "passwd" || last == "passphrase" {
		return true
	}
	return levelOf(name) >= possible && possible.covers(word)
}

// looksLikePassword recognizes a word with small letters and digits, and with a capital or a symbol.
func looksLikePassword(word string) bool {
	const shortest = 8
	has := func(is func(rune) bool) bool { return strings.ContainsFunc(word, is) }
	isVaried := has(unicode.IsUpper) || strings.ContainsAny(word, "!$%&*+?@^~")
	return len(word) >= shortest && has(unicode.IsLower) && has(unicode.IsDigit) && isVaried && !strings.Contains(word, "/")
}
