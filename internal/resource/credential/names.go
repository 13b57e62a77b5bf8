package credential

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// level is what the name of a header or field says about its value.
type level int

const (
	public   level = iota // the name describes or locates something, such as token_endpoint
	unnamed               // only a random value is a credential
	cookies               // each cookie's name decides
	possible              // a value that is not a plain word is a credential
	certain               // every value is a credential
)

var (
	// credentialEndings match the end of a word, or of two adjacent words.
	credentialEndings = strings.Fields(`password passwd passphrase secret token credential authorization jwtassertion apikey accesskey
		privatekey subscriptionkey licensekey signingkey encryptionkey sharedkey authkey appkey hmackey masterkey accountkey passcode accesscode
		sessionid sessid`)
	// passwordWords are credentials only at the end of a name, unlike in pass_through.
	passwordWords = strings.Fields(`pass pwd pw psk`)
	possibleWords = strings.Fields(`auth authn authentication key session sid signature sig hmac jwt bearer bypass verify license salt psk
		access pass pwd`)
	// publicWords end the name of a value that is not a credential, whatever the other words are.
	publicWords = strings.Fields(`name id type path file filename dir url uri endpoint header ttl age use ref issuer iss sub aud audience mode
		method cluster host authority port address prefix provider version build commit sha256 digest revision policy redirect user username
		email location origin source timeout interval for proto format algorithm alg scope claim param domain service namespace etag image`)
	// publicPrefixes start the names of Envoy's own headers, of CORS headers, and of the fields that locate a JWT.
	publicPrefixes = []string{":", "x-envoy-", "access-control-", "fromCookies", "from_cookies", "imagePullSecret"}

	knownToken = regexp.MustCompile(`^([sr]k_(live|test)_|sk-|gh[opsu]_|github_pat_|glpat-|xox[a-z]-|hv[sb]\.|whsec_|` +
		`AKIA|AIza|eyJ)[\w.-]{12,}$|^[0-9a-f]{32,}$|^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)
)

// wordsOf splits a name in any style into lowercase words without a plural ending.
func wordsOf(name string) []string {
	var spaced strings.Builder
	previous := ' '
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(previous) {
			spaced.WriteByte(' ')
		}
		spaced.WriteRune(unicode.ToLower(r))
		previous = r
	}
	words := strings.FieldsFunc(spaced.String(), isPunctuation)
	for i, word := range words {
		if !strings.HasSuffix(word, "ss") {
			words[i] = strings.TrimSuffix(word, "s")
		}
	}
	return words
}

func isPunctuation(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

func isCredentialWord(word string) bool {
	return slices.ContainsFunc(credentialEndings, func(ending string) bool { return strings.HasSuffix(word, ending) })
}

// levelOf classifies the name of a field, variable or parameter.
func levelOf(name string) level {
	words := wordsOf(name)
	if len(words) == 0 {
		return unnamed
	}
	hasPublicPrefix := slices.ContainsFunc(publicPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	last, joined := words[len(words)-1], strings.Join(words, "")
	switch {
	case strings.HasSuffix(joined, "sessionid"), strings.HasSuffix(joined, "secretid"), slices.Contains(passwordWords, last):
		return certain
	case hasPublicPrefix, slices.Contains(publicWords, last):
		return public
	case last == "cookie":
		return cookies
	}
	found, previous := unnamed, ""
	for _, word := range words {
		if isCredentialWord(previous + word) {
			return certain
		}
		if slices.Contains(possibleWords, word) {
			found = possible
		}
		previous = word
	}
	return found
}

// headerLevel is like levelOf, except that x-secret-header contains a secret instead of naming a header.
func headerLevel(name string) level {
	return levelOf(strings.TrimSuffix(strings.ToLower(name), "-header"))
}

// covers reports whether a word is a credential at this level.
func (l level) covers(word string) bool {
	switch l {
	case certain:
		return true
	case possible, cookies:
		return !isPlainWord(word)
	case unnamed:
		return isRandom(word)
	default:
		return false
	}
}

// isPlainWord is true for values such as "always" or "Enabled".
func isPlainWord(word string) bool {
	const shortest, longest = 8, 20
	isUnusual := func(r rune) bool { return unicode.IsDigit(r) || unicode.IsUpper(r) }
	return len(word) < shortest || len(word) < longest && !strings.ContainsFunc(word[1:], isUnusual)
}

// minRandom is the length of the shortest generated key.
const minRandom = 16

// isRandom recognizes generated keys. In random text, about 45% of the characters start a run of digits, capitals or small letters.
// In names such as GetUserProfileV2, fewer do, because the small letters after a capital do not count.
func isRandom(word string) bool {
	const minChanges, minPercent = 5, 28
	if len(word) < minRandom {
		return false
	}
	for run := range strings.FieldsFuncSeq(word, isPunctuation) {
		changes := 0
		for i := 1; i < len(run); i++ {
			before, r := rune(run[i-1]), rune(run[i])
			if unicode.IsDigit(r) != unicode.IsDigit(before) || unicode.IsUpper(r) && unicode.IsLower(before) {
				changes++
			}
		}
		if changes >= minChanges && 100*changes >= minPercent*len(run) {
			return true
		}
	}
	return hasRandomCase(word) || knownToken.MatchString(word)
}

// hasRandomCase recognizes keys with few digits. Half of their letters are capitals, but in a name, about a fifth are.
func hasRandomCase(word string) bool {
	const minChanges, minPercent = 4, 30
	capitals, small, changes := 0, 0, 0
	previous := ' '
	for _, r := range word {
		switch {
		case unicode.IsLower(r):
			small++
		case unicode.IsUpper(r):
			capitals++
			if unicode.IsLower(previous) {
				changes++
			}
		}
		previous = r
	}
	return changes >= minChanges && 100*min(capitals, small) >= minPercent*(capitals+small)
}
