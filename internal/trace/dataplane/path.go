package dataplane

import (
	"iter"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Path is one way through the mesh. A request has several paths if weights, faults or load
// balancing across workloads decide where it goes.
type Path struct {
	Share   float64 // fraction of identical requests that take this path
	Steps   []*Step
	Outcome Outcome // as the client sees it
	// WithoutStall is set if the client's sidecar waits for data from a client that probably waits for its server.
	// It is the outcome for a client that sends data first.
	WithoutStall *Outcome
	// Target is the last request of a client that follows redirects. It is nil if there is no
	// redirect, or if the redirect leads to a host that the proxy does not serve.
	Target *Path
	// Harmless lists the filters that are not simulated, but cannot deny or reroute this request.
	Harmless []calls.HarmlessFilter
	// SecretShare is set if Share results from a placeholder for a number in a Secret.
	SecretShare *result.Gap
}

// Step records what one hop did with a request.
type Step struct {
	Hop      Hop
	Flow     *Flow         // the request as it arrived
	Object   result.Ref    // the Kubernetes object that decided, if any
	Envoy    *calls.Branch // Envoy's decisions; nil for other hops
	Bypassed bool          // a capture hop sent the connection past the sidecar
	Outcome  Outcome       // set for Envoy steps and for the last step

	Route         *ZtunnelRoute  // set by the client's ztunnel
	Authorization *Authorization // set by the server's ztunnel

	Crossing    *Crossing // set if the client's ztunnel rejects an identity in another network
	Unconnected *Pod      // the destination, if it is in a network that no known gateway leads to

	Block     *Block          // set if NetworkPolicies deny a connection, or may deny it
	Rejection *Rejection      // set if the request needs a resource that Envoy rejects
	Lacking   *Rejection      // set if the request goes to another listener, because Envoy rejects the right one
	Check     *Path           // the failed request to an external authorizer or an endpoint picker
	Callout   *Callout        // set if a filter ends the request, because the proxy lacks this cluster or because Check fails
	Startup   *StartupProblem // set if the client or the server cannot start, or may not
	Recursive bool            // the authorizer's own sidecar would have to consult the authorizer

	doubt Reason // makes the outcome Unknown if the request otherwise succeeds
}

// Last returns the step that ended the request.
func (p *Path) Last() *Step { return p.Steps[len(p.Steps)-1] }

// Proxies yields the steps in which an Envoy processed the request.
func (p *Path) Proxies() iter.Seq[*Step] {
	return func(yield func(*Step) bool) {
		for _, step := range p.Steps {
			if step.Envoy != nil && !yield(step) {
				return
			}
		}
	}
}

// Backend is a service port, or one subset of it.
type Backend struct {
	Host   string
	Port   int
	Subset string
}

// Backend returns the service that the step's Envoy or ztunnel routed the request to, or the zero value.
func (s *Step) Backend() Backend {
	if s.Route != nil {
		return s.Route.backend
	}
	if s.Envoy == nil || s.Flow.AtAmbientGateway() { // such a gateway cannot choose another service
		return Backend{}
	}
	return backendOf(s.Envoy.Outcome.Cluster)
}

// Backend returns the last service that a proxy routed the request to, or the zero value.
func (p *Path) Backend() Backend {
	for i := len(p.Steps) - 1; i >= 0; i-- {
		if backend := p.Steps[i].Backend(); backend.Host != "" {
			if backend.Subset != "" && p.leavesSubset(i, backend) {
				backend.Subset = ""
			}
			return backend
		}
	}
	return Backend{}
}

func backendOf(cluster string) Backend {
	if !strings.HasPrefix(cluster, "outbound") && !strings.HasPrefix(cluster, "inbound-vip") {
		return Backend{}
	}
	name := envoy.ParseClusterName(cluster)
	return Backend{name.Host, name.Port, name.Subset}
}

// Worst returns the path with the worst verdict. Among equals, it returns the most likely one.
func Worst(paths []Path) *Path {
	worst := &paths[0]
	for i := range paths {
		p := &paths[i]
		if a, b := p.Outcome.Verdict(), worst.Outcome.Verdict(); a > b || a == b && p.Share > worst.Share {
			worst = p
		}
	}
	return worst
}

// BackendService returns the service of Backend as the routing proxy's control plane has it, or nil.
func (p *Path) BackendService() *mesh.Service {
	for _, step := range slices.Backward(p.Steps) {
		if backend := step.Backend(); backend.Host != "" {
			return PreferredService(step.Flow.At.view.ServicesByHost(backend.Host), backend.Port)
		}
	}
	return nil
}

// BackendPort returns the declaration of the port of Backend, or nil.
func (p *Path) BackendPort() *mesh.Port {
	if svc := p.BackendService(); svc != nil {
		return svc.Port(p.Backend().Port)
	}
	return nil
}

// StaysInPod reports whether the host resolved to the client's own pod.
func (p *Path) StaysInPod() bool {
	return slices.ContainsFunc(p.Steps, func(s *Step) bool { return s.Hop == OutboundCapture && s.Flow.toOwnPod() })
}

// UsesEgressProxy reports whether a sidecar sent the request to its proxy for unknown hosts.
func (p *Path) UsesEgressProxy() bool { return slices.ContainsFunc(p.Steps, (*Step).usesEgressProxy) }

func (s *Step) usesEgressProxy() bool {
	return s.Envoy != nil && s.Backend().Host != "" && slices.ContainsFunc(s.Envoy.Steps, func(step calls.Step) bool {
		return step.Name == envoy.VirtualOutbound || step.Name == envoy.PassthroughChain || step.Name == "allow_any"
	})
}
