package calls

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// Results of normalPath, as Envoy's response code details.
const (
	normalizationFailed   = "path_normalization_failed"
	normalizationRedirect = "path_normalization_redirect" // Envoy reports this as a failure, too
)

// normalPath changes a path as the connection manager does before it looks for a route (Envoy source/common/http/path_utility.cc).
// If problem is set, the connection manager responds itself.
func normalPath(hcm *hcmv3.HttpConnectionManager, path string, version Version) (out, problem string) {
	path, _, _ = strings.Cut(path, "#") // Istio's bootstrap turns off http_reject_path_with_fragment
	path, query, asks := strings.Cut(path, "?")
	if escaped := unescapeSlashes(path); escaped != path {
		switch hcm.GetPathWithEscapedSlashesAction() {
		case hcmv3.HttpConnectionManager_REJECT_REQUEST:
			return path, normalizationFailed
		case hcmv3.HttpConnectionManager_UNESCAPE_AND_FORWARD:
			path = escaped
		case hcmv3.HttpConnectionManager_UNESCAPE_AND_REDIRECT:
			path, problem = escaped, normalizationRedirect
		}
	}
	if hcm.GetNormalizePath().GetValue() {
		if strings.Contains(path, "%00") || strings.Contains(path, "\x00") {
			return path, normalizationFailed
		}
		if strings.Contains(path, "%") {
			path = unreserved.ReplaceAllStringFunc(path, unescape)
		}
		if strings.Contains(path, "/.") || strings.Contains(path, `\`) {
			path = withoutDots(path, version)
		}
		path = escapeUnsafe(path)
	}
	if hcm.GetMergeSlashes() {
		path = mergeSlashes(path)
	}
	if asks {
		path += "?" + query
	}
	return path, problem
}

var (
	escapedSlash = strings.NewReplacer("%2F", "/", "%2f", "/", "%5C", `\`, "%5c", `\`)
	// unreserved are letters, digits and - . _ ~, which mean the same escaped (RFC 3986 6.2.2.2).
	unreserved = regexp.MustCompile(`%(2[dDeE]|3\d|4[1-9a-fA-F]|5[\daAfF]|6[1-9a-fA-F]|7[\daAeE])`)
)

func unescapeSlashes(path string) string {
	if !strings.Contains(path, "%") {
		return path
	}
	return escapedSlash.Replace(path)
}

func unescape(escaped string) string {
	c, _ := strconv.ParseUint(escaped[1:], 16, 8)
	return string(rune(c))
}

// withoutDots resolves "." and "..", and turns backslashes round.
func withoutDots(path string, version Version) string {
	segments := strings.Split(strings.TrimPrefix(strings.ReplaceAll(path, `\`, "/"), "/"), "/")
	var out []string
	for i, s := range segments {
		last := i == len(segments)-1
		name := s
		if version.has(dotSegmentParameters) {
			name, _, _ = strings.Cut(s, ";")
		}
		switch name {
		case "..":
			out = out[:max(len(out)-1, 0)]
		case ".":
		default:
			out = append(out, s)
			continue
		}
		if last {
			out = append(out, "")
		}
	}
	return "/" + strings.Join(out, "/")
}

// escapeUnsafe percent-encodes the characters that Chromium's URL library, which Envoy uses, does not allow in a path.
func escapeUnsafe(path string) string {
	unsafe := func(c rune) bool { return c >= 0x7f || strings.ContainsRune("\"<>^`{|}", c) }
	if !strings.ContainsFunc(path, unsafe) {
		return path
	}
	var out []byte
	for _, c := range []byte(path) {
		if unsafe(rune(c)) {
			out = fmt.Appendf(out, "%%%02X", c)
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// matchedPath returns the part of the path that routes match.
func (w *walk) matchedPath(r *request) string {
	path := withoutQuery(r.path)
	switch {
	case !r.ignoresParameters || !strings.Contains(path, ";"):
	case w.proxy.version().has(parametersOfEachSegment):
		path = pathParameters.ReplaceAllString(path, "")
	default:
		path, _, _ = strings.Cut(path, ";")
	}
	return path
}

var pathParameters = regexp.MustCompile(`;[^/]*`)

// mergeSlashes keeps a leading and a trailing slash, so a path of slashes only becomes "//", as in Envoy.
func mergeSlashes(path string) string {
	if len(path) > 1 && strings.Trim(path, "/") == "" {
		return "//"
	}
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	return path
}

// withoutQuery cuts the query off.
func withoutQuery(path string) string {
	if i := strings.IndexAny(path, "?#"); i >= 0 {
		return path[:i]
	}
	return path
}
