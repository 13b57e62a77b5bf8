package dataplane

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Request is what an application sends. It uses names, so it is valid in more than one mesh.
type Request struct {
	Source Source
	Entry  Entry // only for external clients

	Scheme Scheme
	Host   string // host name or literal address
	Port   int
	// Callout is set for a request of the client's Envoy itself, which uses a cluster without any listener.
	Callout *Callout
	// FromPeer asks for another replica as the source if the host is the name of the client's own pod; see reach.Client.Request.
	FromPeer bool
	// AwaitsGreeting marks a TCP client that is known to use a server-first protocol. Otherwise, the port's name and number decide.
	AwaitsGreeting bool

	SNI         string // empty: Host
	Certificate bool   // the client presents a certificate
	Subject     string // URI SAN of that certificate; may be empty

	Method string      // empty: GET, or POST for gRPC
	Path   string      // includes the query; empty: /
	Header http.Header // Host overrides the authority
}

// Source identifies a client. The zero value is an arbitrary pod without a sidecar.
type Source struct {
	Namespace string
	Pod       string
	Cluster   string // empty for the local cluster
	Workload  string // used if the mesh has no pod with that name

	// External marks a client outside the mesh. The fields above then name the gateway that it
	// connects to, if any.
	External bool
	// Address is the address of a client that has no pod. If it is not set, policies that match
	// on addresses make the outcome Unknown.
	Address netip.Addr
	// Principal is the SPIFFE ID of a client that is not in the input. The client is assumed to
	// have the same proxy configuration as the named pod, and to import the destination.
	Principal string
	// System marks the API server, Prometheus or an ingress controller. It has no pod unless the fields above name one.
	System SystemClient
}

// Scheme is the application protocol of a request, as written in a URL.
type Scheme string

// The supported schemes.
const (
	HTTP  Scheme = "http"
	HTTPS Scheme = "https"
	GRPC  Scheme = "grpc"
	GRPCS Scheme = "grpcs"
	TLS   Scheme = "tls"
	TCP   Scheme = "tcp"
)

// SchemeOf returns the scheme for a declared port protocol. Undeclared ports use HTTP.
func SchemeOf(protocol mesh.Protocol) Scheme {
	switch {
	case protocol == mesh.GRPC:
		return GRPC
	case protocol.IsTLS():
		return TLS
	case protocol.IsHTTP(), protocol.IsAuto():
		return HTTP
	}
	return TCP
}

// IsHTTP reports whether requests have a method, a path and headers.
func (s Scheme) IsHTTP() bool { return s != TCP && s != TLS }

// IsGRPC reports whether the scheme is gRPC, with or without TLS.
func (s Scheme) IsGRPC() bool { return s == GRPC || s == GRPCS }

// IsTLS reports whether the application itself uses TLS.
func (s Scheme) IsTLS() bool { return s == HTTPS || s == GRPCS || s == TLS }

// clientPort is an arbitrary ephemeral port.
const clientPort = 40000

var (
	alpn       = map[Scheme][]string{HTTPS: {"h2", "http/1.1"}, GRPCS: {"h2"}}
	grpcHeader = http.Header{"Content-Type": {"application/grpc"}}
)

// AsWebSocket returns the request that opens a WebSocket without TLS.
func (r *Request) AsWebSocket() Request {
	upgrade := *r
	upgrade.Scheme = HTTP
	upgrade.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
	return upgrade
}

// Authority returns the Host header, which includes the port unless that is the scheme's default.
func (r *Request) Authority() string {
	if host := r.Header["Host"]; len(host) > 0 && host[0] != "" {
		return host[0]
	}
	if !r.Scheme.IsHTTP() || r.Scheme == HTTP && r.Port == 80 || r.Scheme == HTTPS && r.Port == 443 {
		return r.Host
	}
	return net.JoinHostPort(r.Host, strconv.Itoa(r.Port))
}

// Call returns the request as it appears on the wire, before its host is resolved. The header
// of the result is read-only.
func (r *Request) Call() calls.Call {
	call := calls.Call{
		Source:      netip.AddrPortFrom(r.Source.Address, clientPort),
		Destination: netip.AddrPortFrom(ExternalAddress, uint16(r.Port)),
		Method:      r.Method, Authority: r.Authority(), Path: r.Path, Header: r.Header,
	}
	switch {
	case r.Scheme.IsGRPC():
		call.Protocol, call.Method, call.Header = calls.HTTP2, cmp.Or(r.Method, http.MethodPost), grpcHeader
		if len(r.Header) > 0 {
			call.Header = r.Header.Clone()
			call.Header["Content-Type"] = grpcHeader["Content-Type"]
		}
	case r.Scheme.IsHTTP():
		call.Protocol = calls.HTTP1
	}
	if r.Scheme.IsTLS() {
		call.TLS = []calls.TLS{{
			ServerName: cmp.Or(r.SNI, strings.TrimSuffix(r.Host, ".")), ALPN: alpn[r.Scheme], Certificate: r.Certificate, Identity: r.Subject,
		}}
	}
	return call
}
