package follow

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Round is what happened to a request in one pod.
type Round struct {
	Proxy  *mesh.Proxy
	Call   calls.Call // as it arrived
	Branch calls.Branch
}

// Port returns the destination port of the connection.
func (r *Round) Port() uint16 { return r.Call.Destination.Port() }

// End is one path of a request, with the outcome that the client sees.
type End struct {
	Rounds  []Round // starts with the client
	Outcome calls.Outcome
	Share   float64 // fraction of identical requests that take this path

	Port     int // on which a pod received the request; 0 if none did, or if it declares no ports
	Declared bool

	// Path has every hop and the typed reason, for use within this module.
	Path dataplane.Path
}

// Last returns the round in which the request ended.
func (e *End) Last() *Round { return &e.Rounds[len(e.Rounds)-1] }

// FailedCheck returns the request to an external authorizer or endpoint picker that made this request fail, or nil.
func (e *End) FailedCheck() *End {
	if check := e.Path.Last().Check; check != nil {
		return &endsOf([]dataplane.Path{*check})[0]
	}
	return nil
}

// Perhaps returns the distinct names of the filters in the path that can change the outcome.
func (e *End) Perhaps() (filters []string) {
	for i := range e.Rounds {
		for _, name := range e.Rounds[i].Branch.Perhaps {
			if !slices.Contains(filters, name) {
				filters = append(filters, name)
			}
		}
	}
	return filters
}

// Worst returns the path with the worst outcome. Among equals, it returns the most likely one.
func Worst(ends []End) End {
	return slices.MaxFunc(ends, func(a, b End) int {
		return cmp.Or(cmp.Compare(a.Outcome.Fate, b.Outcome.Fate), cmp.Compare(a.Path.Outcome.Verdict(), b.Path.Outcome.Verdict()),
			cmp.Compare(a.Share, b.Share))
	})
}

// Values of Outcome.Details for results that do not come from Envoy. They are identifiers that
// programs compare, so they never change. Messages for users are in End.Path.
const (
	NoName        = "the input has no such Service, and DNS no such name"
	NoPort        = "the Service has no such port"
	NoEndpoint    = "no endpoint of the Service takes calls"
	OtherPort     = "the Service is headless, and its pods listen on another port"
	OtherHost     = "another host answers"
	NotRedirected = "not redirected to the proxy"
	NoProxy       = "mutual TLS to a pod without a proxy"
	NoMember      = "mutual TLS of the mesh to a server outside of it"
	DoubleTLS     = "TLS inside of TLS"
	OtherIdentity = "the server has another identity than the caller's proxy wants"
	Plaintext     = "whether the application takes plaintext"
	Ztunnel       = "ztunnel (ambient mode)"
	Circle        = "the routes lead in a circle"
)

var detailsByReason = map[dataplane.Reason]string{
	dataplane.NoSuchHost:          NoName,
	dataplane.NoServicePort:       NoPort,
	dataplane.NoEndpoints:         NoEndpoint,
	dataplane.HeadlessTargetPort:  OtherPort,
	dataplane.CapturedByOtherHost: OtherHost,
	dataplane.NotCaptured:         NotRedirected,
	dataplane.MTLSToExcludedPort:  "TLS to an application: its port is " + NotRedirected,
	dataplane.MTLSWithoutSidecar:  NoProxy,
	dataplane.MTLSToExternalHost:  NoMember,
	dataplane.DoubleTLS:           DoubleTLS,
	dataplane.WrongServerIdentity: OtherIdentity,
	dataplane.PlaintextToTLSPort:  Plaintext,
	dataplane.AmbientMode:         Ztunnel,
	dataplane.RoutingLoop:         Circle,
}

func outcomeOf(o dataplane.Outcome) calls.Outcome {
	o.Details = cmp.Or(detailsByReason[o.Reason], o.Details)
	return o.Outcome
}

func endsOf(paths []dataplane.Path) []End {
	ends := make([]End, len(paths))
	for i, p := range paths {
		ends[i] = End{
			Path: p, Rounds: roundsOf(&p), Outcome: outcomeOf(p.Outcome), Share: p.Share,
			Port: p.Outcome.ContainerPort, Declared: p.Outcome.ContainerPort != 0 && p.Outcome.Reason != dataplane.UndeclaredPort,
		}
	}
	return ends
}

// roundsOf returns a round for the client and for each later pod that has a proxy, or whose ztunnel ends the request.
// A failure in any other hop is attributed to the round before it.
func roundsOf(p *dataplane.Path) (rounds []Round) {
	add := func(step *dataplane.Step, b calls.Branch) {
		rounds = append(rounds, Round{step.Flow.At.Proxy(), step.Flow.Call, b})
	}
	for _, step := range p.Steps {
		switch {
		case step.Envoy != nil:
			add(step, *step.Envoy)
		case step.Route != nil:
			routed := calls.Branch{Share: 1, Outcome: step.Outcome.Outcome}
			if len(step.Route.Endpoints) > 0 {
				routed.Upstream = &calls.Upstream{Request: step.Flow.Call, Endpoints: step.Route.Endpoints, Connection: true}
			}
			add(step, routed)
		case step.Hop == dataplane.ZtunnelInbound && step == p.Last():
			add(step, calls.Branch{Share: 1})
		case step.Bypassed && step.Hop == dataplane.OutboundCapture:
			direct := &calls.Upstream{Request: step.Flow.Call, Endpoints: []calls.Endpoint{{Address: step.Flow.Destination}}}
			add(step, calls.Branch{Share: 1, Outcome: calls.Outcome{Fate: calls.PassedOn, Details: NotRedirected}, Upstream: direct})
		case step.Bypassed, step.Outcome.Reason == dataplane.WrongServerIdentity, step.Crossing != nil:
			add(step, calls.Branch{Share: 1, Outcome: calls.Outcome{Fate: calls.Answered, Details: NotRedirected}})
		}
	}
	last := p.Last()
	if len(rounds) == 0 {
		add(p.Steps[0], calls.Branch{Share: 1})
		if last.Hop == dataplane.Ingress { // the request reached no port of the gateway
			rounds[0].Call.Destination = netip.AddrPortFrom(last.Flow.At.Address, 0)
		}
	}
	if own := &rounds[len(rounds)-1].Branch.Outcome; last.Envoy == nil && !last.Outcome.Succeeded() {
		cluster := own.Cluster
		if *own = outcomeOf(last.Outcome); len(rounds) == 1 {
			*own = outcomeOf(p.Outcome)
		}
		own.Cluster = cluster
	}
	return rounds
}
