package routespec

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// BrowserOrigin returns the Origin header that a browser sends for a site: a scheme and a host, without a path or a wildcard
// (RFC 6454, section 7). It returns other text unchanged, such as "*", "null" or a placeholder.
func BrowserOrigin(site string) string {
	isPlaceholder := snapshot.HasVariable(site) || strings.ContainsAny(site, "${") || strings.HasSuffix(site, ".invalid")
	if isPlaceholder || !strings.ContainsAny(site, ".:") {
		return site
	}
	scheme, rest, hasScheme := strings.Cut(site, "://")
	if !hasScheme {
		scheme, rest = "", site
	}
	host, _, _ := strings.Cut(rest, "/")
	return cmp.Or(scheme, "https") + "://" + strings.ReplaceAll(host, "*", "www")
}
