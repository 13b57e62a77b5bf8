package reach

import (
	"maps"
	"net"
	"net/http"
	"strconv"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// withPortInHost returns a request whose Host header has the port, although that is the scheme's default.
// Routing ignores the port, but an AuthorizationPolicy does not.
func withPortInHost(r dataplane.Request) dataplane.Request {
	header := http.Header{"Host": {net.JoinHostPort(r.Host, strconv.Itoa(r.Port))}}
	maps.Copy(header, r.Header)
	r.Header = header
	return r
}

// UsualRequest returns the request as most clients spell it: with a normalized path, and without a
// default port in the Host header. It returns false if the request is already spelled that way.
func (d *Difference) UsualRequest() (dataplane.Request, bool) {
	r := d.Request
	r.Path = calls.UsualPath(r.Path)
	if r.Header.Get("Host") == d.Destination.Request.Header.Get("Host") {
		return r, r.Path != d.Request.Path
	}
	r.Header = r.Header.Clone()
	r.Header.Del("Host")
	return r, true
}
