package credential

import (
	"regexp"
	"slices"
	"strings"
)

// purpose is what the configuration does with the value of a header, cookie or parameter.
type purpose int

const (
	carries purpose = iota
	selects         // a route's match
	grants          // a policy requires the value, or a proxy presents it to a provider
)

var (
	// standardHeader matches the headers that HTTP clients and proxies fill with an address, a format or a product name.
	standardHeader = regexp.MustCompile(`(?i)^(host|origin|user-agent|content-type|accept(-.*)?|forwarded|x-requested-with|` +
		`x-forwarded-(for|host|port|proto|client-cert))$`)
	// selectorWords cancel the evidence of a word such as "key", as in x-routing-key.
	selectorWords = strings.Fields(`routing route partition shard cache affinity tenant experiment canary variant preview`)
	// proofWords end the name of a credential, also in a route's match.
	proofWords = strings.Fields(`auth authn authentication signature sig hmac jwt bearer verify sid`)
)

// adjust applies the purpose of the current value to the level of its name.
func (m *Masker) adjust(name string, l level) level {
	switch {
	case m.IsFormat19 && l == described:
		return public
	case m.IsFormat19, l == public, l == cookies, l == certain:
		return l
	case m.purpose == grants && !standardHeader.MatchString(name):
		return granting
	}
	words := slices.DeleteFunc(wordsOf(name), func(word string) bool { return word == "x" })
	isProof := l == possible && (len(words) <= 1 || slices.Contains(proofWords, words[len(words)-1]))
	isSelector := l == possible && len(words) > 1 && slices.Contains(selectorWords, words[len(words)-2])
	switch {
	case !isProof && m.purpose == selects:
		return described
	case !isProof && isSelector:
		return unnamed
	}
	return l
}

// isGranted reports a value that a policy requires. Its mask there would be useless if the route that adds it showed it.
func (m *Masker) isGranted(text string) bool {
	return m.Granted.HasGrants() && m.purpose != selects && m.Granted.granted[maskOf(text, len(text))]
}

// noteGrants records the masks in a value that grants access.
func (m *Masker) noteGrants(text string) {
	for _, mask := range maskPattern.FindAllString(text, -1) {
		if m.granted == nil {
			m.granted = map[string]bool{}
		}
		m.granted[mask] = true
	}
}
