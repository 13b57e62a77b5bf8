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
	separatedLabel = regexp.MustCompile(`^[a-z0-9]+([._-][a-z0-9]+)+$`)
	// identityName matches the words of a name that identifies a tenant, a user, a build or an experiment.
	// A content security policy has the hashes of a build's scripts.
	identityName = regexp.MustCompile(`\b(tenant|org|organi[sz]ation|customer|account|company|workspace|project|team|` +
		`user|member|employee|build|commit|git|release|revision|version|image|deployment|etag|security policy|` +
		`experiment|exp|ab|ab test|variant|cohort) ?(id|uu?id|guid|name|key|hash|sha|digest)?( header)?$`)
	// selectorWords cancel the evidence of a word such as "key", as in x-routing-key.
	selectorWords = strings.Fields(`routing route partition shard cache affinity tenant experiment canary variant preview
		ab exp feature flag idempotency sticky build commit release`)
	// privilegeWords make a name such as x-admin-key that of a credential, also in a route's match.
	privilegeWords = strings.Fields(`admin root internal debug staff maintenance bypass`)
	// proofWords end the name of a credential, also in a route's match.
	proofWords = strings.Fields(`auth authn authentication signature sig hmac jwt bearer verify sid`)
)

// adjust returns the level of a value, given that of its name.
func (m *Masker) adjust(name, value string, l level) level {
	return m.requireIdentity(name, value, m.applyPurpose(name, l))
}

// requireIdentity leaves a UUID or hash readable only if its name says what it identifies.
// Under any other name, it can be the secret with which a CDN proves itself to a route.
func (m *Masker) requireIdentity(name, value string, l level) level {
	const sinceFormat = 21
	isSetting := name == "" && m.purpose != selects
	isEarlier := m.Format != 0 && m.Format < sinceFormat
	if l != described || isSetting || isEarlier || !hasLongHash(value) {
		return l
	}
	if identityName.MatchString(strings.Join(wordsOf(name), " ")) {
		return l
	}
	return unnamed
}

// applyPurpose applies the purpose of the current value to the level of its name.
func (m *Masker) applyPurpose(name string, l level) level {
	switch {
	case m.isFormat19() && l == described:
		return public
	case m.isFormat19(), l == public, l == cookies, l == certain:
		return l
	case m.purpose == grants && !standardHeader.MatchString(name):
		return granting
	}
	words := slices.DeleteFunc(wordsOf(name), func(word string) bool { return word == "x" })
	if l == possible && len(words) > 1 {
		return m.adjustPossible(words[len(words)-2], words[len(words)-1])
	}
	if l != possible && m.purpose == selects {
		return described
	}
	return l
}

// adjustPossible takes the last two words of a name that might be that of a credential.
func (m *Masker) adjustPossible(qualifier, last string) level {
	isSelector := slices.Contains(selectorWords, qualifier)
	isCredential := slices.Contains(possibleWords, last) && !isSelector
	switch {
	case slices.Contains(proofWords, last), isCredential && slices.Contains(privilegeWords, qualifier):
		return possible
	case m.purpose == selects && !isCredential:
		return described
	case m.purpose == selects, isSelector:
		return unnamed
	}
	return possible
}

// isGranted reports a value that a policy requires. Its mask there would be useless if a route that adds or matches it showed it.
// A route that matches a short label, such as tenant-42, selects by it.
func (m *Masker) isGranted(text string) bool {
	const maxLabel = 15
	isLabel := m.purpose == selects && len(text) <= maxLabel && separatedLabel.MatchString(text)
	return m.Granted.HasGrants() && !isLabel && isDistinctive(text) && m.Granted.granted[maskOf(text, len(text))]
}

// isDistinctive is false for a plain word or an address, which can have another meaning in another place.
func isDistinctive(text string) bool {
	return len(text) >= minLength && (granting.covers(text) && !isLocation(text, granting) || selfDescribed.MatchString(text))
}

// isSentToProvider recognizes the custom headers with which a proxy authenticates to a collector.
func (at place) isSentToProvider(name string) bool {
	isHeader := at.parent == "headers" || at.parent == "initialmetadata"
	return at.purpose == grants && isHeader && !standardHeader.MatchString(name)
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
