package credential

import (
	"regexp"
	"strings"
)

// This file has the masks of format 19 that no current rule produces. Stored files contain them, so they must not change.

func (m *Masker) isFormat19() bool { return m.Format == 19 }

var cookieOfFormat19 = regexp.MustCompile(`(?:([\w.-]+)=)?([^;]+)`)

func (m *Masker) cookiesOfFormat19(text string) string {
	return replaceGroups(cookieOfFormat19, text, func(groups []string) string {
		own := m.adjust(groups[1], groups[2], levelOf(groups[1]))
		if own == unnamed || own == cookies {
			own = possible
		}
		return m.value(groups[2], own)
	})
}

// configOfFormat19 replaces tokens, certificates and the headers of providers with as many "x".
func (m *Masker) configOfFormat19(value any, parent, field string) any {
	switch v := value.(type) {
	case []any:
		for i := range v {
			v[i] = m.configOfFormat19(v[i], parent, field)
		}
	case map[string]any:
		for key := range v {
			v[key] = m.configOfFormat19(v[key], field, key)
		}
	case string:
		if isBlankedField(spellingOf(parent), spellingOf(field)) {
			return strings.Repeat("x", len(v))
		}
		if strings.HasPrefix(field, "ISTIO_META_") || parent == "includeAdditionalHeadersInCheck" {
			return m.metadata(field, v)
		}
	}
	return value
}

func isBlankedField(parent, field string) bool {
	isHeader := field == "value" && (parent == "headers" || parent == "initialmetadata")
	return isHeader || field == "accesstoken" || isCertificateField(field)
}

func isBlanked(value string) bool { return strings.Trim(value, "x") == "" }
