package load

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// plainLabels reports true only for valid labels. It is many times faster than the regular expressions of Kubernetes, which
// decide about all others.
func plainLabels(labels map[string]string) bool {
	for key, value := range labels {
		prefix, name, qualified := strings.Cut(key, "/")
		if !qualified {
			name = key
		} else if len(prefix) > validation.DNS1123SubdomainMaxLength || !plainDomain(prefix) {
			return false
		}
		if !plainWord(name, isLabelPunctuation) || value != "" && !plainWord(value, isLabelPunctuation) {
			return false
		}
	}
	return true
}

func plainDomain(domain string) bool {
	for part := range strings.SplitSeq(domain, ".") {
		if !plainLabel(part) {
			return false
		}
	}
	return true
}

// plainLabel reports whether a name is a DNS label (RFC 1123).
func plainLabel(name string) bool {
	return plainWord(name, func(c byte) bool { return c == '-' }) && name == strings.ToLower(name)
}

func isLabelPunctuation(c byte) bool { return c == '-' || c == '_' || c == '.' }

// plainWord reports whether a word has 1 to 63 ASCII letters, digits and inner punctuation marks.
func plainWord(word string, punctuation func(byte) bool) bool {
	for i := range len(word) {
		c := word[i]
		alphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !alphanumeric && (i == 0 || i == len(word)-1 || !punctuation(c)) {
			return false
		}
	}
	return word != "" && len(word) <= validation.LabelValueMaxLength
}
