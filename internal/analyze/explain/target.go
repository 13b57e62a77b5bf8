package explain

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Target is the call that is asked about.
type Target struct {
	Scheme string // http, https, grpc, grpcs, tls, tcp; empty: what the port speaks
	Host   string
	Port   int // 0: the scheme's, or the service's first
	Path   string
	Method string // empty: GET, or POST for gRPC
	Header http.Header
	SNI    string // empty: the host
	// Client is the address of who calls a gateway; not valid: any.
	Client netip.Addr
	// ClientCert makes a TLS client present a certificate that the server trusts.
	ClientCert bool
}

var schemePorts = map[string]int{"http": 80, "https": 443, "grpc": 0, "grpcs": 443, "tls": 443, "tcp": 0}

// gRPC reports a call of gRPC, in the clear or not.
func (t *Target) gRPC() bool { return t.Scheme == "grpc" || t.Scheme == "grpcs" }

// encrypted reports that the caller sends TLS itself.
func (t *Target) encrypted() bool {
	return t.Scheme == "https" || t.Scheme == "grpcs" || t.Scheme == "tls"
}

// virtualHost is the host that routes are chosen by, without its port.
func (t *Target) virtualHost() string {
	host := cmp.Or(t.Header.Get("Host"), t.Host)
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(host)
}

// String is the target as ParseTarget reads it, without its method and headers.
func (t *Target) String() string {
	host, web := t.Host, t.Scheme == "http" || t.Scheme == "https" // of others the service may have another port first
	if t.Port != 0 && !(web && t.Port == schemePorts[t.Scheme]) {
		host = net.JoinHostPort(host, strconv.Itoa(t.Port))
	} else if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	path := t.Path
	if web {
		path = cmp.Or(path, "/")
	} else if path == "/" {
		path = ""
	}
	if t.Scheme == "" {
		return host + path
	}
	return t.Scheme + "://" + host + path
}

// ParseTarget reads URL, HOST or HOST:PORT.
func ParseTarget(text string) (Target, error) {
	var t Target
	whole := text
	if !strings.Contains(text, "://") {
		whole = "//" + text
	}
	if strings.ContainsFunc(text, unicode.IsControl) {
		return t, fmt.Errorf("%q contains a control character", text)
	}
	path := "/"
	start := strings.Index(whole, "//") + len("//")
	if i := strings.IndexAny(whole[start:], "/?#"); i >= 0 {
		whole, path = whole[:start+i], requestPath(whole[start+i:])
	}
	u, err := url.Parse(whole)
	if err != nil {
		return t, fmt.Errorf("%q: %w", text, errors.Unwrap(err))
	}
	_, known := schemePorts[u.Scheme]
	switch {
	case u.Scheme != "" && !known:
		return t, fmt.Errorf("%q: the scheme must be http, https, grpc, grpcs, tls or tcp", text)
	case u.User != nil:
		return t, fmt.Errorf("%q: remove the user name from the URL and specify an Authorization header instead", text)
	case strings.Contains(u.Hostname(), ":") && !strings.HasPrefix(u.Host, "["):
		return t, fmt.Errorf("%q has two ports, or an IPv6 address without brackets", text)
	case u.Hostname() == "":
		return t, fmt.Errorf("%q has no host name", text)
	}
	t = Target{Scheme: u.Scheme, Host: u.Hostname(), Path: path}
	if port := u.Port(); port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return t, fmt.Errorf("%q: port %s must be between 1 and 65535", text, port)
		}
		t.Port = int(n)
	}
	return t, nil
}

// requestPath returns the path and query of a URL as curl sends them: without the fragment, and otherwise unchanged except for
// the bytes that a request line cannot contain.
func requestPath(text string) string {
	text, _, _ = strings.Cut(text, "#")
	path := []byte("/")
	for _, c := range []byte(strings.TrimPrefix(text, "/")) {
		if c <= ' ' || c >= 0x7f {
			path = fmt.Appendf(path, "%%%02X", c)
		} else {
			path = append(path, c)
		}
	}
	return string(path)
}

// IsResource tells the name of an xDS resource from a target that is called: it has
// what no host has, or is one of Istio's fixed names.
func IsResource(text string) bool {
	if strings.Contains(text, "://") {
		return false
	}
	host, _, _ := strings.Cut(text, "/")
	host, _, _ = strings.Cut(host, "?")
	return strings.ContainsAny(host, "|_") || slices.Contains(fixedNames, text) || gatewayRoutes.MatchString(text)
}

var (
	fixedNames = []string{"virtualInbound", "virtualOutbound", envoy.PassthroughCluster, envoy.BlackHoleCluster, envoy.InboundPassthroughCluster}
	// gatewayRoutes are route configurations of gateways.
	gatewayRoutes = regexp.MustCompile(`^https?\.\d+(\.|$)`)
)
