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

// portSpelling is what a search does about a DENY or CUSTOM rule that lists HOST, but not HOST:*.
type portSpelling int

const (
	ignoresPort  portSpelling = iota
	detectsPort               // it only records the host
	exploresPort              // it also repeats the search with the port in the Host header
)

// tryPortInHost records a request's host if the port in its Host header avoids the rule that denies or checks the request.
func (e *explorer) tryPortInHost(t *Trace) {
	r := t.Request
	if e.spelling == ignoresPort || !e.testsHost || !r.Scheme.IsHTTP() || r.Authority() != r.Host {
		return
	}
	for side, paths := range t.Paths {
		usual := Summarize(paths)
		rule := usual.Worst.DenyingRule()
		if rule == "" && usual.Authorized == 0 || e.avoidable.has[r.Host] {
			continue
		}
		spelled, err := e.networks[side].Trace(from(e.sources[side], withPortInHost(r)))
		if err != nil {
			continue
		}
		other := Summarize(spelled)
		avoidsDenial := rule != "" && other.Worst.DenyingRule() != rule
		avoidsAuthorizer := !other.AlwaysFails() && CompareShares(other.Authorized, usual.Authorized) < 0
		if avoidsDenial || avoidsAuthorizer {
			e.avoidable.add(r.Host)
		}
	}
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
