package dataplane

import (
	"cmp"

	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Handling describes how a request is delivered. Whether a difference matters depends on the applications.
type Handling struct {
	Port              int  // that the server listens on; 0 if no proxy connects to the server
	TLS               bool // the application receives TLS
	ClientCertificate bool // a proxy presents a certificate to the application
	FailClosed        bool // the request is denied while an external authorizer is down
	CORSPolicy        *anypb.Any
}

// Handling returns how the path delivers its request.
func (p *Path) Handling() (h Handling) {
	for step := range p.Proxies() {
		h.CORSPolicy = cmp.Or(h.CORSPolicy, step.Envoy.CORSPolicy())
		for i := range step.Envoy.Effects.Checks {
			h.FailClosed = h.FailClosed || !step.Envoy.Effects.Checks[i].FailOpen
		}
	}
	f := p.Last().Flow
	reachesApplication := p.Last().Hop == Container || p.FailsAtGuessedSidecar()
	if !reachesApplication || f.Endpoint == nil {
		return h
	}
	layers := f.TLS
	if len(layers) > 0 && !f.Proxied && calls.OfMesh(f.Endpoint.TLS) {
		layers = layers[1:]
	}
	h.Port, h.TLS = cmp.Or(int(endpointPort(f.Endpoint)), int(f.Destination.Port())), len(layers) > 0
	h.ClientCertificate = h.TLS && layers[0].Certificate
	return h
}
