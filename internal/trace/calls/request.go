package calls

import (
	"maps"
	"net/netip"
	"strconv"
	"strings"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// request is an HTTP request as the filters see it.
type request struct {
	method, authority, path string
	scheme                  string              // as X-Forwarded-Proto tells it
	headers                 map[string]string   // by lowercase name; the values of a repeated header are joined with commas
	repeated                map[string][]string // the separate values; read them with request.values
	grpc                    bool
	data                    map[string]any // dynamic metadata, by filter
	remote                  netip.Addr     // the client's, as proxies before have told it; not valid: it is not known
	internal                bool           // it comes from an address in internal_address_config
	ignoresParameters       bool           // ignore_path_parameters_in_path_matching

	supplied        *SuppliedHeaders
	suppliedToken   bool // a supplied header can contain a token that this proxy verifies
	assumesSupplied bool // see allowsWithSupplied
}

// fresh is the request as it was before any filter saw it.
func (r *request) fresh() *request {
	out := *r
	out.data = nil
	return &out
}

// header gives a header's value; several of one name are joined.
func (r *request) header(name string) (string, bool) {
	switch name = strings.ToLower(name); name {
	case ":method":
		return r.method, r.method != ""
	case ":authority", "host":
		return r.authority, r.authority != ""
	case ":path":
		return r.path, r.path != ""
	case ":scheme", "x-forwarded-proto":
		return r.scheme, r.scheme != ""
	}
	value, ok := r.headers[name]
	return value, ok
}

// values returns each value of a header that is still repeated, or nil.
func (r *request) values(name string) []string {
	if len(r.repeated) == 0 {
		return nil
	}
	name = strings.ToLower(name)
	if values := r.repeated[name]; len(values) > 0 && strings.Join(values, ",") == r.headers[name] {
		return values
	}
	return nil
}

// cookie returns the first value of a cookie in any Cookie header.
func (r *request) cookie(name string) (string, bool) {
	all := r.headers["cookie"]
	if values := r.values("cookie"); values != nil {
		all = strings.Join(values, ";")
	}
	for pair := range strings.SplitSeq(all, ";") {
		if key, value, ok := strings.Cut(strings.TrimSpace(pair), "="); ok && key == name {
			return strings.Trim(value, `"`), true
		}
	}
	return "", false
}

// ownHeaders copies the headers, which the branches of a walk share, before a filter changes them.
func (r *request) ownHeaders() { r.headers = maps.Clone(r.headers) }

// remote is the address of the client that makes a call; r is nil for a connection.
func (w *walk) remote(r *request) netip.Addr {
	switch {
	case r != nil:
		return r.remote
	case w.proxied != nil:
		return w.proxied.Client
	}
	return w.call.Source.Addr()
}

// set gives a request a header by its name in lower case.
func (r *request) set(name, value string) {
	switch name {
	case ":method":
		r.method = value
	case ":authority", "host":
		r.authority = value
	case ":path":
		r.path = value
	case ":scheme", "x-forwarded-proto":
		r.scheme = value
	default:
		r.headers[name] = value
	}
}

// normalAuthority changes the authority as the connection manager does for a connection to a local port.
func normalAuthority(hcm *hcmv3.HttpConnectionManager, authority string, local uint16) string {
	host, port := splitPort(authority)
	if hcm.GetStripTrailingHostDot() {
		host = strings.TrimSuffix(host, ".")
	}
	if hcm.GetStripAnyHostPort() || hcm.GetStripMatchingHostPort() && port == ":"+strconv.Itoa(int(local)) {
		port = ""
	}
	return host + port
}

// splitPort cuts the port off, with its colon; an IPv6 address is in brackets.
func splitPort(authority string) (host, port string) {
	i := strings.LastIndexByte(authority, ':')
	if i < 0 || strings.IndexByte(authority[i:], ']') >= 0 || strings.Trim(authority[i+1:], "0123456789") != "" || i+1 == len(authority) {
		return authority, ""
	}
	if strings.IndexByte(authority, ':') != i && authority[i-1] != ']' {
		return authority, "" // an address without brackets
	}
	return authority[:i], authority[i:]
}
