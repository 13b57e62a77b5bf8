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
	public    level = iota // the analysis reads the value
	described              // like unnamed, except for UUIDs and hashes, because the name is one such as tenant_id
	unnamed                // only a random value is a credential
	cookies                // each cookie's name decides
	possible               // a value that is not a plain word is a credential
	granting               // like possible, for a value that grants access: so is a passphrase or short key
	certain                // every value is a credential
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
	// publicWords at the end of a name cancel the evidence of its other words.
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
	case hasPublicPrefix:
		return public
	case slices.Contains(publicWords, last):
		return described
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
	case granting:
		return len(word) >= maxPlainWord || !plainWords.MatchString(word)
	case possible, cookies:
		return !isPlainWord(word)
	case unnamed:
		return isRandom(word)
	case described:
		return isRandom(word) && !isContentHash(word) && isRandom(withoutHashes(word))
	default:
		return false
	}
}

// isPlainWord is true for values such as "always" or "Enabled".
func isPlainWord(word string) bool {
	const shortest = 8
	isUnusual := func(r rune) bool { return unicode.IsDigit(r) || unicode.IsUpper(r) }
	return len(word) < shortest || len(word) < maxPlainWord && !strings.ContainsFunc(word[1:], isUnusual)
}

const (
	minRandom      = 16 // the length of the shortest generated key
	maxPlainWord   = 20
	minCaseChanges = 4
)

var (
	// plainWords matches one word or two, such as "storefront" or "application/json".
	plainWords = regexp.MustCompile(`^([A-Z]?[a-z]+|[A-Z]+)([-_/.]([A-Z]?[a-z]+|[A-Z]+))?$`)
	// hashPattern matches a hexadecimal hash, a part of a UUID, or a generated suffix.
	hashPattern = regexp.MustCompile(`\b([0-9a-f]{4,40}|[0-9A-F]{4,40}|[0-9a-f]{64}|[0-9a-z]{4,10})\b`)
	contentHash = regexp.MustCompile(`^sha(256|384|512)-`)
	// hexadecimalKey matches the vendor prefixes of keys that would otherwise pass for a hash.
	hexadecimalKey = regexp.MustCompile(`^([sr]k_(live|test)_|sk-|whsec_|shp[a-z]{2}_|key-|xox[a-z]-)`)
)

// isContentHash recognizes a hash in a content security policy.
func isContentHash(word string) bool { return contentHash.MatchString(word) }

// hasLongHash is false for a label with a short generated suffix, such as preview-dx7k2m9.
func hasLongHash(value string) bool {
	length := 0
	for _, hash := range hashPattern.FindAllString(strings.ReplaceAll(value, "_", "-"), -1) {
		if strings.ContainsFunc(hash, unicode.IsDigit) {
			length += len(hash)
		}
	}
	return length >= minRandom
}

func withoutHashes(word string) string {
	if hexadecimalKey.MatchString(word) {
		return word
	}
	blank := func(hash string) string { return strings.Repeat("-", len(hash)) }
	return hashPattern.ReplaceAllStringFunc(strings.ReplaceAll(word, "_", "-"), blank)
}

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
	const minPercent = 30
	capitals, small, changes := countCases(word)
	return changes >= minCaseChanges && 100*min(capitals, small) >= minPercent*(capitals+small)
}

// hasRandomCapitals recognizes the long keys that happen to have few small letters.
func hasRandomCapitals(word string) bool {
	capitals, small, changes := countCases(word)
	return len(word) >= maxPlainWord && changes >= minCaseChanges && capitals > small
}

// countCases also counts the changes from a small letter to a capital.
func countCases(word string) (capitals, small, changes int) {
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
	return capitals, small, changes
}
