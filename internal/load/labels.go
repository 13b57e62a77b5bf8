package load

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// plainLabels reports true only for valid labels. It is many times faster than the regular expressions of Kubernetes, which
// decide about all others.
func plainLabels(labels map[string]string) bool {
	const alphanumeric, punctuation = lowerOrDigit | upper, hyphen | dotOrUnderscore
	for key, value := range labels {
		prefix, name, qualified := strings.Cut(key, "/")
		if !qualified {
			name = key
		} else if len(prefix) > validation.DNS1123SubdomainMaxLength || !plainDomain(prefix) {
			return false
		}
		if !plainWord(name, alphanumeric, punctuation) || value != "" && !plainWord(value, alphanumeric, punctuation) {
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
func plainLabel(name string) bool { return plainWord(name, lowerOrDigit, hyphen) }

// Classes of characters.
const (
	lowerOrDigit = 1 << iota
	upper
	hyphen
	dotOrUnderscore
)

var characterClasses = func() (classes [256]uint8) {
	for class, characters := range map[uint8]string{
		lowerOrDigit: "abcdefghijklmnopqrstuvwxyz0123456789", upper: "ABCDEFGHIJKLMNOPQRSTUVWXYZ", hyphen: "-", dotOrUnderscore: "._",
	} {
		for _, c := range characters {
			classes[c] = class
		}
	}
	return classes
}()

// plainWord reports whether a word has 1 to 63 characters of the given classes, without punctuation at its ends.
func plainWord(word string, alphanumeric, punctuation uint8) bool {
	for i := range len(word) {
		if characterClasses[word[i]]&(alphanumeric|punctuation) == 0 {
			return false
		}
	}
	return word != "" && len(word) <= validation.LabelValueMaxLength &&
		(characterClasses[word[0]]|characterClasses[word[len(word)-1]])&punctuation == 0
}
