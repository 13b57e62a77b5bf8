package calls

import (
	"net/http"
	"net/netip"
	"strings"
)

// Via is how a call comes to the proxy.
type Via int8

// Ways to a proxy.
const (
	Outbound Via = iota // redirected on its way out of the application beside the proxy
	Inbound             // redirected on its way to that application
	Direct              // to a port that the proxy itself listens on, as clients of a gateway do
)

// Protocol is what is spoken inside of all TLS.
type Protocol int8

// Protocols. gRPC is HTTP2 with its content type (Call.GRPC).
const (
	TCP   Protocol = iota // bytes that are no HTTP
	HTTP1                 // HTTP/1.1
	HTTP2
)

// String is the protocol's name in Envoy's access logs.
func (p Protocol) String() string {
	switch p {
	case HTTP1:
		return "HTTP/1.1"
	case HTTP2:
		return "HTTP/2"
	}
	return "TCP"
}

// TLS is one layer of TLS, as its client opens it.
type TLS struct {
	ServerName string   // SNI; empty: none is sent
	ALPN       []string // in the client's order
	// Certificate tells whether the client has one; Identity is its URI SAN
	// (spiffe://…), and may be empty. Certificates are taken to be signed by whom
	// the server trusts.
	Certificate bool
	Identity    string
}

// Call is one connection, with one request if HTTP is spoken.
type Call struct {
	Via         Via
	Source      netip.AddrPort // not valid: matches no range of addresses
	Destination netip.AddrPort // where the caller connects to
	TLS         []TLS          // outermost first; empty: plaintext
	Protocol    Protocol

	// Of a request; TCP has none.
	Method    string // empty: GET
	Authority string // host, or host:port
	Path      string // with the query; empty: /
	Header    http.Header

	// State is the filter state that a listener inside the proxy was handed
	// (waypoints), by key.
	State map[string]string

	// Tunnel is nil unless the call arrives over HBONE.
	Tunnel *Tunnel

	// ProxyHeader is the PROXY protocol header that precedes all other bytes. It is nil if there is none.
	ProxyHeader *ProxyHeader
	// FromProxy reports that another Envoy or a known load balancer opened the connection. Any other connection is assumed to pass
	// a load balancer that adds a PROXY protocol header if the listener needs one.
	FromProxy bool
	// Receiver is the identity of the proxy that receives the call. It can be empty.
	Receiver string
	// Supplied has the headers that an earlier external authorizer may have added. It can be nil.
	Supplied *SuppliedHeaders
}

// ProxyHeader is the content of a PROXY protocol header.
type ProxyHeader struct {
	Client netip.Addr // not valid: unknown
}

// GRPC tells whether the call is gRPC's (Envoy source/common/grpc/common.cc).
func (c *Call) GRPC() bool {
	kind := c.Header.Get("Content-Type")
	rest, is := strings.CutPrefix(kind, "application/grpc")
	return c.Protocol != TCP && is && (rest == "" || rest[0] == '+')
}

// GRPCPath is a path with a method, as clients of gRPC name one where a service stands alone.
func GRPCPath(path string) string {
	if len(path) > 1 && strings.HasSuffix(path, "/") {
		return path + Anything
	}
	return path
}
