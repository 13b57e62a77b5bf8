package credential

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
)

var (
	// These match a name and its literal, in forms such as `name = "…"`, `get("name") == "…"` and `add("name", "…")`.
	quotedAssignments = []*textscan.Regexp{
		textscan.MustCompile(`([A-Za-z_][\w.-]*)["'\])]*\s*(?:[=~!]=|[=:,])\s*"((?:[^"\\\n]|\\.){6,})`),
		textscan.MustCompile(`([A-Za-z_][\w.-]*)["'\])]*\s*(?:[=~!]=|[=:,])\s*'((?:[^'\\\n]|\\.){6,})`),
		textscan.MustCompile(`([\w.-]+)\\"\s*:\s*\\"([^"\\]{6,})`), // JSON in a string
	}
	bareAssignment = textscan.MustCompile(`([A-Za-z_][\w.-]*)(=|: +)((?:(?i:bearer|basic|token|apikey) )?[^\s"',;&{}\[\]=][^\s"',;&{}\[\]]*)`)
	// markedSecret matches what follows an authentication scheme, or the user in an htpasswd file.
	markedSecret = textscan.MustCompile(`(?:\b(?:[Bb]earer|Basic) |:\{SHA\})([\w+/=.~-]+)`)
	dsnPassword  = textscan.MustCompile(`^[\w.-]+:([^\s"']+)@tcp\(`)
	privateKey   = textscan.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----(.*?)-----END`)
)

// text masks the credentials in a string that can be a script, a document or a URL.
func (m *Masker) text(text string, isOpaque bool) string {
	if !strings.ContainsAny(text, ":= \n") {
		return text
	}
	if !isJSON(text) && luaCode.MatchString(text) {
		return m.script(text)
	}
	return m.document(m.urls(text, isOpaque), certain)
}

// prose is like text, for a script's string or comment. In a message such as "token: missing", a plain word is no credential.
func (m *Masker) prose(text string) string { return m.document(m.urls(text, true), possible) }

func isJSON(text string) bool { return strings.ContainsAny(text, "{[") && json.Valid([]byte(text)) }

// document masks keys and named values. afterColon is the highest level of an unquoted value in the form `name: value`.
func (m *Masker) document(text string, afterColon level) string {
	if isJSON(text) {
		return m.embeddedJSON(text)
	}
	text = replaceGroups(privateKey, text, func(groups []string) string { return m.value(groups[1], certain) })
	text = replaceGroups(dsnPassword, text, func(groups []string) string { return m.mask(groups[1]) })
	text = replaceGroups(markedSecret, text, func(groups []string) string { return m.word(groups[1], possible) })
	assigned := func(value string, l level) string {
		if l > unnamed {
			return m.value(value, l)
		}
		return value
	}
	for _, pattern := range quotedAssignments {
		text = replaceGroups(pattern, text, func(groups []string) string { return assigned(groups[2], levelOf(groups[1])) })
	}
	return replaceGroups(bareAssignment, m.query(text), func(groups []string) string {
		l := levelOf(groups[1])
		if l == possible {
			l = m.adjust(groups[1], groups[3], l)
		}
		if groups[2] != "=" {
			l = min(l, afterColon)
		}
		return assigned(groups[3], l)
	})
}

// embeddedJSON masks a document without changing its layout.
func (m *Masker) embeddedJSON(text string) string {
	tree, _ := decode([]byte(text)) // it is valid
	inner := Masker{Keep: m.Keep, Granted: m.Granted, Format: m.Format}
	inner.node(tree, place{level: unnamed, isOpaque: true})
	for _, mask := range longestFirst(inner.values) {
		secret := inner.values[mask]
		// A secret such as "password" can also be a key, which a colon follows.
		occurrence := regexp.MustCompile(regexp.QuoteMeta(secret) + `("\s*:)?`)
		text = occurrence.ReplaceAllStringFunc(text, func(match string) string {
			if match != secret && isPlainWord(secret) {
				return match
			}
			return m.record(mask, secret) + match[len(secret):]
		})
	}
	return text
}
