package podtext

import (
	"slices"
	"strings"
	"unicode"
)

var (
	// browserPrefixes mark the variables that a bundler compiles into a web page.
	browserPrefixes = []string{"react_app_", "vite_"}
	// linkWords end the name of a link. Only linkSuffixes can follow them.
	linkWords = []string{
		"link", "links", "docs", "documentation", "help", "support", "homepage", "website", "logo", "privacy", "cdn", "unsubscribe", "runbook",
		"terms", "terms_of_service", "terms_of_use", "terms_and_conditions", "avatar", "canonical", "asset_host",
		"frontend_url", "external_url", "external-url", "root_url", "site_url", "app_url", "assets_url", "static_url",
		"success_url", "cancel_url", "return_url", "reset_url", "login_url", "signup_url", "dashboard_url", "portal_url",
		"repository_url", "icon_url", "image_url",
	}
	linkSuffixes = []string{
		"url", "urls", "uri", "href", "base", "host", "domain", "page", "site", "center", "policy", "notice", "form", "pattern", "template",
	}
)

// namesLink reports whether the name of a setting, as it is written, ends with a whole word for a link.
// That is so for HELP_URL and companyLogoUrl, but not for HELPDESK_URL, SUPPORT_API_URL or WHATSAPP_URL.
func namesLink(name string) bool {
	lower := lowerASCII(name)
	if isBundled(lower) {
		return true
	}
	endsWithWord := func(word string) bool {
		return strings.HasSuffix(lower, word) && startsWord(name, len(lower)-len(word))
	}
	for {
		lower = strings.TrimRightFunc(lower, func(r rune) bool { return !unicode.IsLetter(r) })
		if slices.ContainsFunc(linkWords, endsWithWord) {
			return true
		}
		i := slices.IndexFunc(linkSuffixes, func(suffix string) bool { return strings.HasSuffix(lower, suffix) })
		if i < 0 {
			return false
		}
		lower = strings.TrimSuffix(lower, linkSuffixes[i])
	}
}

// isBundled reports whether a lowercase setting is compiled into a web page.
func isBundled(setting string) bool {
	return slices.ContainsFunc(browserPrefixes, func(prefix string) bool { return strings.HasPrefix(setting, prefix) })
}

func startsWord(name string, offset int) bool {
	if offset == 0 {
		return true
	}
	previous := rune(name[offset-1])
	return !unicode.IsLetter(previous) || unicode.IsLower(previous) && unicode.IsUpper(rune(name[offset]))
}

// spellingOf returns a lowercase setting as it is written: as the name of a variable or key, or in its value.
func spellingOf(setting, name, value string) string {
	if strings.EqualFold(setting, name) {
		return name
	}
	if i := strings.Index(lowerASCII(value), setting); i >= 0 {
		return value[i : i+len(setting)]
	}
	return setting
}

// lowerASCII keeps the offsets of a text, unlike strings.ToLower.
func lowerASCII(text string) string {
	lower := []byte(text)
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return string(lower)
}

func isWebURL(word string) bool {
	scheme, _, isURL := strings.Cut(word, "://")
	scheme = scheme[strings.LastIndexAny(scheme, "=-")+1:]
	return isURL && (scheme == "http" || scheme == "https")
}
