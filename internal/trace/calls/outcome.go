package calls

import (
	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/protobuf/proto"
)

// Fate is how a call ends, from best to worst.
type Fate int8

// Fates.
const (
	Answered   Fate = iota // by endpoints, or by the proxy itself with a status below 400
	PassedOn               // to the address that was called, without routes, policies and mTLS of the mesh
	NotJudged              // depends on what is not known or not modelled: Outcome.Details names it
	Refused                // a status of 400 or more, or a connection that is closed
	NotReached             // nothing listens there
)

// String is the fate in words.
func (f Fate) String() string {
	return [...]string{"answered", "passed on", "not judged", "refused", "not reached"}[f]
}

// Outcome is how a call ends. Two outcomes can be compared with ==.
type Outcome struct {
	Fate Fate
	// Status is the HTTP status with which the proxy answers by itself; a caller of
	// gRPC gets it as grpc-status. 0: endpoints answer, or a connection is closed.
	Status int
	// GRPC is gRPC's own status where the proxy gives that instead (then Status is 200).
	GRPC code.Code
	// Flag is Envoy's response flag (%RESPONSE_FLAGS%); empty: none.
	Flag string
	// Details is Envoy's word for the reason (%RESPONSE_CODE_DETAILS%). Envoy has none
	// for a handshake that fails: then it says why. Of a fate that is not judged it
	// says what it depends on.
	Details  string
	Cluster  string // that answers, or that fails; empty: it did not come so far
	Location string // of a redirect
}

// Values of Outcome.Details that callers may compare.
const (
	TLSRequired            = "the port requires TLS, but the client sends plaintext"
	NoClientCertificate    = "no client certificate"
	WrongClientCertificate = "the server does not accept the identity in the client certificate"
	InvalidTrustRoots      = "the CA certificate reference is invalid"
	UnresolvedServerName   = "no filter resolves the server name for the DYNAMIC_DNS host"
	ProxyProtocolTwice     = "the listener has two PROXY protocol filters, but a connection has only one PROXY header"
	UnexpectedProxyHeader  = "the listener does not expect the PROXY protocol header that the client sends"
	MissingProxyHeader     = "the listener requires a PROXY protocol header, but the client sends none"
	UpgradeFailed          = "upgrade_failed"
	CORSResponse           = "cors_response"
)

// Stage is a step's kind, in the order of a walk.
type Stage int8

// Stages.
const (
	Listener Stage = iota
	Chain
	NetworkFilter
	Routes
	VirtualHost
	Route
	HTTPFilter
	Cluster
	Endpoints
)

// String is the stage in words.
func (s Stage) String() string {
	return [...]string{"listener", "filter chain", "filter", "route configuration", "virtual host", "route", "filter", "cluster", "endpoints"}[s]
}

// Step is one choice on the way.
type Step struct {
	Stage Stage
	// Name is Envoy's name of what was chosen; parts may have none.
	Name string
	// Message is what was chosen; nil: nothing fits, and the walk ends here. A route configuration lacks Messages.Overrides.
	Message proto.Message
	// Index is its place among Of, which it was chosen from. A listener's default
	// filter chain has the last place.
	Index, Of int
	// Note is what a filter did with the call.
	Note string
	// Rule names the RBAC policy that matched, for an RBAC filter. It is empty if none matched.
	Rule string
	// Allowed is true if an RBAC filter allowed the request.
	Allowed bool
}

// Branch is one way that a call may take.
type Branch struct {
	Share   float64 // of all such calls, above 0 and at most 1
	Steps   []Step
	Outcome Outcome
	// Perhaps names filters on the way that may decide otherwise: external
	// authorisation, rate limits, Lua, Wasm. It also names the fields that are not simulated.
	Perhaps []string
	// Upstream is what leaves the proxy; nil: nothing does.
	Upstream *Upstream
	Effects  Effects
	refusal  *refusal // nil: policies did not end it
}

// Walk is all that may become of a call: more than one branch where weights,
// fractions or faults decide. The shares add up to 1.
type Walk []Branch

// Worst is the branch with the worst fate; of equal ones that with the largest share.
func (w Walk) Worst() Branch {
	worst := w[0]
	for _, b := range w[1:] {
		if b.Outcome.Fate > worst.Outcome.Fate || b.Outcome.Fate == worst.Outcome.Fate && b.Share > worst.Share {
			worst = b
		}
	}
	return worst
}

// At is the branch's step of a stage, the last if there are several; nil: it did
// not come so far.
func (b *Branch) At(stage Stage) *Step {
	for i := len(b.Steps) - 1; i >= 0; i-- {
		if b.Steps[i].Stage == stage {
			return &b.Steps[i]
		}
	}
	return nil
}
