package calls

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// Envoy's default limits for the headers of a request.
const (
	defaultHeadersKiB  = 60
	defaultHeaderCount = 100
)

// invalidRequests describes each error of Envoy's HTTP codecs, by its response code details.
var invalidRequests = map[string]string{
	"http1.codec_error":               "the request line or a header is not valid HTTP",
	"http.invalid_authority":          "the Host header is not a valid host name",
	"http1.headers_too_large":         "the headers exceed the size limit (max_request_headers_kb)",
	"http1.too_many_headers":          "there are too many headers (max_headers_count)",
	"http1.unexpected_underscore":     "a header name contains an underscore (headers_with_underscores_action)",
	"http1.invalid_transfer_encoding": "the Transfer-Encoding is not chunked",
	"http2.invalid.header.field":      "the path or the authority is not valid in HTTP/2",
	"http2.too_many_headers":          "the headers exceed the limit on their size or number",
	"http2.unexpected_underscore":     "a header name contains an underscore (headers_with_underscores_action)",
	upgradeOverHTTP2:                  "it asks for a protocol upgrade, such as WebSocket, over HTTP/2",
}

// upgradeOverHTTP2 is a special case of http2.invalid.header.field: the :protocol header of RFC 8441.
const upgradeOverHTTP2 = "http2.invalid.header.field{:protocol}"

// InvalidRequest describes why a proxy could not parse an HTTP request. It returns "" for all other outcomes,
// including a connection that does not use HTTP at all.
func (o Outcome) InvalidRequest() string { return invalidRequests[o.Details] }

// knownMethods are the methods that the HTTP/1 codec accepts by default (Envoy source/common/http/http1/balsa_parser.cc).
var knownMethods = strings.Fields(`GET POST PUT DELETE PATCH OPTIONS HEAD CONNECT TRACE ACL BIND CHECKOUT COPY LINK LOCK M-SEARCH MERGE
	MKACTIVITY MKCALENDAR MKCOL MOVE NOTIFY PROPFIND PROPPATCH PURGE QUERY REBIND REPORT SEARCH SOURCE SUBSCRIBE UNBIND UNLINK UNLOCK
	UNSUBSCRIBE`)

// speaksHTTP reports whether the connection starts as the connection manager's codec expects.
func (w *walk) speaksHTTP(hcm *hcmv3.HttpConnectionManager) bool {
	return len(w.call.TLS) == 0 && w.call.ProxyHeader == nil && w.call.Protocol != TCP &&
		(hcm.GetCodecType() != hcmv3.HttpConnectionManager_HTTP1 || w.call.Protocol == HTTP1) &&
		(hcm.GetCodecType() != hcmv3.HttpConnectionManager_HTTP2 || w.call.Protocol == HTTP2)
}

// parse decodes the request as the codec does (Envoy source/common/http/http1/codec_impl.cc and http2/codec_impl.cc).
// If the request is invalid, it returns the failure.
func (w *walk) parse(hcm *hcmv3.HttpConnectionManager) (r *request, failure *Outcome) {
	c := &w.call
	r = &request{
		method: cmp.Or(c.Method, http.MethodGet), authority: strings.Trim(c.Authority, " \t"), path: c.Path,
		headers: make(map[string]string, len(c.Header)+len(managedNames)/2), grpc: c.GRPC(), supplied: c.Supplied,
	}
	if r.path = cmp.Or(r.path, "/"); r.method == http.MethodConnect { // its target is only an authority (RFC 9110, section 9.3.6)
		r.path = ""
	}
	size, count, underscore := r.readHeaders(c, hcm.GetCommonHttpProtocolOptions().GetHeadersWithUnderscoresAction())
	tooLarge := size > 1024*int(cmp.Or(hcm.GetMaxRequestHeadersKb().GetValue(), defaultHeadersKiB))
	tooMany := count > int(cmp.Or(hcm.GetCommonHttpProtocolOptions().GetMaxHeadersCount().GetValue(), defaultHeaderCount))
	fail := func(status int, details string) (*request, *Outcome) {
		return r, &Outcome{Fate: Refused, Status: status, Flag: "DPE", Details: details}
	}
	if c.Protocol == HTTP2 { // the codec resets the stream or closes the connection, so there is no status
		switch {
		case r.upgrade() != "" && !hcm.GetHttp2ProtocolOptions().GetAllowConnect():
			return fail(0, upgradeOverHTTP2)
		case !r.hasValidPath() || !validAuthority(r.authority):
			return fail(0, "http2.invalid.header.field")
		case c.ForbiddenHeader() != "":
			return fail(0, "http2.invalid.header.field")
		case tooLarge || tooMany:
			return fail(0, "http2.too_many_headers")
		case underscore:
			return fail(0, "http2.unexpected_underscore")
		}
		return r, nil
	}
	if r.path != "" {
		r.path = cmp.Or(strings.Trim(r.path, " \t"), " ") // the request line can have several spaces between its parts
	}
	encoding, length := r.headers["transfer-encoding"], r.headers["content-length"]
	switch {
	case !r.hasValidPath(), length != "" && !isNumber(length),
		!slices.Contains(knownMethods, r.method) && !hcm.GetHttpProtocolOptions().GetAllowCustomMethods():
		return fail(http.StatusBadRequest, "http1.codec_error")
	case tooLarge:
		return fail(http.StatusRequestHeaderFieldsTooLarge, "http1.headers_too_large")
	case underscore:
		return fail(http.StatusBadRequest, "http1.unexpected_underscore")
	case tooMany:
		return fail(http.StatusRequestHeaderFieldsTooLarge, "http1.too_many_headers")
	case encoding != "" && !strings.EqualFold(encoding, "chunked"):
		return fail(http.StatusNotImplemented, "http1.invalid_transfer_encoding")
	case !validAuthority(r.authority):
		return fail(http.StatusBadRequest, "http.invalid_authority")
	}
	r.removeConnectionOptions(w.proxy, hcm.GetHttpProtocolOptions())
	return r, nil
}

// ForbiddenHeader returns a header that a route added to an HTTP/2 request, and that every server must reject
// (RFC 9113, section 8.2.2). It returns "" if there is none.
func (c *Call) ForbiddenHeader() string {
	for _, name := range []string{"Keep-Alive", "Proxy-Connection"} {
		if c.Protocol == HTTP2 && c.FromProxy && c.Header.Get(name) != "" {
			return name
		}
	}
	return ""
}

func isNumber(text string) bool {
	_, err := strconv.ParseUint(text, 10, 64)
	return err == nil
}

// readHeaders copies the headers of a call. It returns their size in bytes, their number, and whether a name has a forbidden underscore.
func (r *request) readHeaders(c *Call, underscores corev3.HttpProtocolOptions_HeadersWithUnderscoresAction) (size, count int, bad bool) {
	size, count = len(r.path)+len("host")+len(r.authority), 1
	for name, values := range c.Header {
		if name = lowercaseName(name); name == "host" || len(values) == 0 {
			continue
		}
		if underscores != corev3.HttpProtocolOptions_ALLOW && strings.Contains(name, "_") {
			bad = bad || underscores == corev3.HttpProtocolOptions_REJECT_REQUEST
			continue
		}
		value := strings.Join(values, ",")
		switch {
		case len(values) == 1, slices.Contains(inlineHeaders, name):
			count++
		case name == "cookie" && c.Protocol == HTTP2:
			value, count = strings.Join(values, "; "), count+1
		default:
			if count += len(values); r.repeated == nil {
				r.repeated = map[string][]string{}
			}
			r.repeated[name] = values
		}
		r.headers[name], size = strings.Trim(value, " \t"), size+len(name)+len(value)
	}
	return size, count, bad
}

// inlineHeaders are joined with commas as soon as they are parsed (Envoy envoy/http/header_map.h).
var inlineHeaders = strings.Fields(`accept accept-encoding access-control-request-headers access-control-request-method authorization
	cache-control connection content-encoding content-length content-type origin referer te transfer-encoding upgrade user-agent via
	x-forwarded-client-cert x-forwarded-for x-forwarded-host x-forwarded-port x-forwarded-proto x-request-id`)

func (r *request) hasValidPath() bool {
	switch r.path {
	case "":
		return r.method == http.MethodConnect
	case "*":
		return r.method == http.MethodOptions
	}
	return r.path[0] == '/' && !strings.ContainsFunc(r.path, func(c rune) bool { return c <= ' ' || c == 0x7f })
}

// validAuthority checks for the characters of RFC 3986, section 3.2.
func validAuthority(authority string) bool {
	return !strings.ContainsFunc(authority, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune(".:-_~%[]@!$&'()*+,;=", c)
	})
}

// upgrade returns the protocol that the request asks to switch to, or "".
func (r *request) upgrade() string {
	if protocol := r.headers["upgrade"]; protocol != "" && strings.Contains(strings.ToLower(r.headers["connection"]), "upgrade") {
		return protocol
	}
	return ""
}

// removeConnectionOptions removes the upgrades that the HTTP/1 codec ignores, and the headers that Connection lists.
func (r *request) removeConnectionOptions(p *Proxy, options *corev3.Http1ProtocolOptions) {
	connection := r.headers["connection"]
	if connection == "" {
		return
	}
	protocol := r.upgrade()
	if strings.EqualFold(protocol, "h2c") ||
		anyOf(options.GetIgnoreHttp_11Upgrade(), func(m *nameMatcher) verdict { return p.text(m, protocol) }) == yes {
		delete(r.headers, "upgrade")
	}
	for name := range strings.SplitSeq(strings.ToLower(connection), ",") {
		if name = strings.TrimSpace(name); name != "upgrade" && name != "te" && name != "connection" {
			delete(r.headers, name)
		}
	}
}
