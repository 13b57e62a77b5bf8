package podtext

import (
	"regexp"
	"strings"
)

var (
	// userInfo excludes "=", so that it does not match the properties in sqlserver://db:1433;password=a@b.
	userInfo = regexp.MustCompile(`://[^\s/:@,;"']*:[^\s/"=]*@`)
	// queryToAt matches a URL's query up to its last @.
	queryToAt = regexp.MustCompile(`\?[\w.-]+=[^\s;]*@`)
)

// withoutUserInfo empties the user and password of each URL. Splitting a password at its punctuation would make a part look like a host.
func withoutUserInfo(text string) string {
	if !strings.Contains(text, "@") {
		return text
	}
	return userInfo.ReplaceAllLiteralString(text, "://:@")
}

// withoutQueryCredentials shortens a query such as ?password=a@b, whose end would look like the URL's host.
func withoutQueryCredentials(text string) string {
	if !strings.Contains(text, "@") {
		return text
	}
	return queryToAt.ReplaceAllLiteralString(text, "?")
}
