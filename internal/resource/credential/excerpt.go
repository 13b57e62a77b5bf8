package credential

import (
	"encoding/json"
	"regexp"
	"strings"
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
