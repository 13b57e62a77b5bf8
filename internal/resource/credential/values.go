package credential

import (
	"encoding/base64"
	"encoding/json"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var (
	// valueSyntax matches what decides whether a value is valid, or is replaced later: spaces, control characters, quotes, escapes,
	// Envoy's format operators and templates.
	valueSyntax = regexp.MustCompile(`[\x00-\x20\x7f"']+|%[A-Z]{3}[A-Z0-9_]*(?:\([^)]*\))?(?::\d+)?%|` +
		`%[0-9A-Fa-f]{2}|%|\\.?|\$\{[^}]*\}|\{\{.*?\}\}`)
	// regexSyntax matches all but the literal characters of a regular expression in RE2's syntax.
	regexSyntax = regexp.MustCompile(`\\[pPx]\{[^}]*\}|\\x..|\\[pP].|\\[0-7]{1,3}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|\{[\d,]*\}|` +
		`\(\?P?<\w+>|\(\?[a-zA-Z-]*:?|[.^$|()*+?{}\[\]]`)

	cookiePattern = regexp.MustCompile(` *(?:([\w.-]+)=)?([^;]+)`)
	// cookieAttribute follows RFC 6265, section 4.1.1, and its successors.
	cookieAttribute = regexp.MustCompile(`(?i)^ *((expires|max-age|domain|path|samesite|priority)=|(secure|httponly|partitioned) *$)`)
	cookieLabel     = regexp.MustCompile(`^[a-z0-9._-]+$`)
	passphrase      = regexp.MustCompile(`^([\w.,!?-]+)( [\w.,!?-]+)+$`)
	jwtPattern      = regexp.MustCompile(`eyJ[\w-]+\.(eyJ[\w-]+)\.([\w-]{17,})`)
	hostPattern     = regexp.MustCompile(`^([a-z0-9*-]+\.)+[a-z]+(:\d+)?$`)
	// otherAddress matches an email address, and the rest of a wildcard such as *.example.com or 192.168.*.
	otherAddress = regexp.MustCompile(`^([a-z0-9._+-]*@|\.)([a-z0-9-]+\.)+[a-z]+$|^(\d{1,3}\.){2,3}$`)
	// selfDescribed matches plain words such as "mysecretkey".
	selfDescribed = regexp.MustCompile(`^[\w-]*(secret|passw)[\w-]*$`)

	urlPattern  = regexp.MustCompile("(://[^\\s\"'<>`]+)")
	userPattern = regexp.MustCompile(`^://([^/?#]*)@`)
	// unescapedPassword has a slash, which makes the URL invalid. Unlike a port, it does not start with only digits.
	unescapedPassword = regexp.MustCompile(`^://[^/?#:@\[]*:(\d*[^\d/?#@][^/?#@]*/[^@]*)@`)
	queryPattern      = regexp.MustCompile(`[?&]([\w.\[\]-]+)=([^&#\s"']+)`)

	authSchemes = []string{"bearer", "basic", "token", "apikey", "api-key", "digest", "negotiate"}
)

// value masks the credentials in the value of a header or field.
func (m *Masker) value(text string, l level) string {
	grantsAccess := m.purpose == grants && l >= granting
	switch {
	case len(text) < minLength:
		return text
	case l > public && m.isGranted(text), grantsAccess && isPassphrase(text):
		return m.mask(text)
	case strings.Contains(text, "://"):
		return m.urls(text, grantsAccess)
	case strings.Contains(text, `{"`) && !grantsAccess: // such as the claims of a simulated token
		return text
	case (l == possible || l == granting) && selfDescribed.MatchString(text):
		return m.mask(text)
	case l == cookies && m.isFormat19():
		return m.cookiesOfFormat19(text)
	case l == cookies:
		return replaceGroups(cookiePattern, text, m.cookie)
	}
	return m.query(replaceBetween(valueSyntax, text, func(word, _ string) string {
		if slices.Contains(authSchemes, strings.ToLower(word)) {
			l = max(l, possible)
			return word
		}
		return m.word(word, l)
	}))
}

// cookie masks a cookie like a header of the same name.
func (m *Masker) cookie(groups []string) string {
	if cookieAttribute.MatchString(groups[0]) {
		return m.paths(groups[2])
	}
	own := levelOf(groups[1])
	if own == cookies {
		own = unnamed
	}
	own = m.applyPurpose(groups[1], own)
	if own != unnamed || m.purpose == selects || isCookieLabel(groups[1], groups[2]) {
		return m.value(groups[2], m.requireIdentity(groups[1], groups[2], own))
	}
	if isPassphrase(groups[2]) {
		return m.mask(groups[2])
	}
	return m.value(groups[2], possible)
}

// isCookieLabel recognizes a value that names a variant, as in group=variant-b2.
func isCookieLabel(name, value string) bool {
	const minPassphrase = 12
	isSelector := func(word string) bool { return slices.Contains(selectorWords, word) }
	return cookieLabel.MatchString(value) && (len(value) < minPassphrase || slices.ContainsFunc(wordsOf(name), isSelector))
}

func isPassphrase(text string) bool {
	words := passphrase.FindStringSubmatch(text)
	return words != nil && !slices.Contains(authSchemes, strings.ToLower(words[1]))
}

func (m *Masker) word(word string, l level) string {
	if token := jwtPattern.FindStringSubmatch(word); token != nil && isEncodedJSON(token[1]) {
		// Policies read the claims, which are no credential without the signature.
		return strings.Replace(word, token[2], m.mask(token[2]), 1)
	}
	isCovered := l.covers(word) || l > public && !m.isFormat19() && hasRandomCapitals(word) && !isContentHash(word)
	isCertainGrant := m.purpose == grants && l == certain // even if it looks like an address
	if isCertainGrant || isCovered && !isLocation(word, l) {
		return m.mask(word)
	}
	return word
}

func isEncodedJSON(text string) bool {
	decoded, err := base64.RawURLEncoding.DecodeString(text)
	return err == nil && json.Valid(decoded)
}

// isLocation recognizes the clusters, hosts and paths that a filter calls or reads. The analysis follows them.
func isLocation(word string, l level) bool {
	switch {
	case strings.HasPrefix(word, "outbound|"), strings.HasPrefix(word, "inbound|"):
		return true
	case strings.HasPrefix(word, "/"):
		return l < granting || strings.Count(word, "/") > 1 && !isRandom(word)
	case l == granting && (net.ParseIP(word) != nil || otherAddress.MatchString(word)):
		return true
	case hostPattern.MatchString(word):
		return l < certain || strings.Contains(word, ".svc") || strings.Contains(word, ":")
	}
	return false
}

// wildcard masks a value of a policy, which can start or end with an asterisk.
func (m *Masker) wildcard(text string, l level) string {
	literal := strings.Trim(text, "*")
	return strings.Replace(text, literal, m.value(literal, l), 1)
}

// maskLiterals masks the literal parts of a regular expression, so that it keeps its structure.
func maskLiterals(expression string, mask func(literal string) string) string {
	return replaceBetween(regexSyntax, expression, func(literal, next string) string {
		end := len(literal)
		isRepeated := end > 0 && next != "" && strings.Contains("*+?{", next[:1])
		if isRepeated {
			runes := []rune(literal)
			end = len(string(runes[:len(runes)-1]))
		}
		end = min(end, len(literal)) // an invalid byte grows as a rune
		return mask(literal[:end]) + literal[end:]
	})
}

// urls masks the passwords and queries of the URLs in a text, and optionally the random segments of their paths.
func (m *Masker) urls(text string, includesPaths bool) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return replaceGroups(urlPattern, text, func(groups []string) string {
		address := replaceGroups(userPattern, groups[1], func(user []string) string { return m.userinfo(user[1]) })
		address = replaceGroups(unescapedPassword, address, func(user []string) string {
			return replaceBetween(pathSyntax, user[1], func(piece, _ string) string { return m.value(piece, certain) })
		})
		address = m.query(address)
		if host, path, found := strings.Cut(address[len("://"):], "/"); found && includesPaths {
			return "://" + host + "/" + m.segments(path)
		}
		return address
	})
}

var pathSyntax = regexp.MustCompile(`[/?&=#]`)

func (m *Masker) segments(path string) string {
	return replaceBetween(pathSyntax, path, func(segment, _ string) string { return m.value(segment, unnamed) })
}

func (m *Masker) userinfo(text string) string {
	user, password, hasPassword := strings.Cut(text, ":")
	if !hasPassword {
		return m.value(user, possible)
	}
	user = m.value(user, unnamed)
	parsed, err := url.Parse("//:" + password + "@host")
	if err != nil {
		return user + ":" + m.value(password, certain) // this keeps the invalid characters
	}
	// istiod escapes characters such as "!", which adds two bytes for each. The mask must grow as much.
	escaped := max(0, len(parsed.User.String())-len(":"+password)) / 2
	if !m.canMask(password) || len(password)-escaped < minLength {
		return user + ":" + password
	}
	return user + ":" + m.record(maskOf(password, len(password)-escaped)+strings.Repeat("!", escaped), password)
}

func (m *Masker) query(text string) string {
	if !strings.Contains(text, "?") {
		return text
	}
	return replaceGroups(queryPattern, text, func(groups []string) string {
		masked := m.value(groups[2], m.adjust(groups[1], groups[2], levelOf(groups[1])))
		m.uses.add(groups[1], Pattern{Kind: Exact, Text: masked})
		return masked
	})
}
