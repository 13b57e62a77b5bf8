package dataplane

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Hop is one stage of the request path. Hops have no state and can be compared with ==.
type Hop interface {
	// forward returns what the hop does with a flow. The shares of the branches add up to 1.
	forward(n *Network, f *Flow) []branch
	// inspect adds everything that forward reads to the fingerprint, and then inspects each hop
	// that forward could select. Anything omitted here is a change that diff can miss. It must not keep the flow.
	inspect(n *Network, f *Flow, fp *Fingerprint)
}

// The hops.
var (
	DNS             Hop = dnsHop{}
	Ingress         Hop = ingressHop{}
	OutboundCapture Hop = outboundCaptureHop{}
	Envoy           Hop = envoyHop{}
	KubeProxy       Hop = kubeProxyHop{}
	CrossCluster    Hop = crossClusterHop{}
	NetworkPolicy   Hop = networkPolicyHop{}
	InboundCapture  Hop = inboundCaptureHop{}
	Ztunnel         Hop = ztunnelHop{}
	ZtunnelInbound  Hop = ztunnelInboundHop{}
	Container       Hop = containerHop{}
)

// Flow is a request at one point of its path. A hop copies a flow before it changes it.
type Flow struct {
	calls.Call
	Request *Request // what the client sent

	From *Pod // opened the current connection; nil for an external client
	At   *Pod // where the hop runs; nil if no pod has the destination address

	// Origin is the step of the Envoy that opened the current connection between pods, and
	// Endpoint is the endpoint that it selected. ztunnel sets only Endpoint, and an application sets neither.
	Origin   *Step
	Endpoint *calls.Endpoint
	// Proxied reports that the server's sidecar has processed the request.
	Proxied bool
	// EastWest reports that the connection arrives at an east-west gateway, which passes TLS or an inner tunnel through.
	EastWest bool
	// Balanced is the entry point of a request that has passed a Balancer, or nil.
	Balanced *EntryPoint

	authorizers     []string   // clusters of the external authorization checks in progress, innermost last
	assumesAutoMTLS bool       // see withAutoMTLS
	awaitsGreeting  bool       // see mayAwaitGreeting
	allocated       netip.Addr // see Network.allocatedAddress
	crossing        *Crossing  // set from the client's ztunnel to the end of its inner tunnel
}

// to returns a copy of the flow with another destination.
func (f *Flow) to(destination netip.AddrPort) *Flow {
	next := *f
	next.Destination = destination
	return &next
}

// branch is one result of a hop: a flow for the next hop, or the outcome in its step.
type branch struct {
	share float64
	step  *Step
	next  Hop // nil: the request ends here
	flow  *Flow
}

func proceed(step Step, next Hop, f *Flow) []branch { return []branch{{1, &step, next, f}} }

func finish(step Step, reason Reason) []branch {
	step.Outcome = outcomeFor(reason)
	return []branch{{share: 1, step: &step}}
}

// ErrNoSource means that the mesh does not contain the client of a request.
var ErrNoSource = errors.New("client not found")

// Trace returns every path that a request can take. The shares of the paths add up to 1.
func (n *Network) Trace(r Request) ([]Path, error) {
	paths, err := n.traceOnce(r)
	n.markSecretShares(paths)
	for i := range paths {
		if paths[i].Outcome.Location != "" && paths[i].Outcome.Succeeded() {
			n.followRedirects(r, &paths[i])
		}
	}
	return paths, err
}

// traceOnce is Trace for a client that does not follow redirects.
func (n *Network) traceOnce(r Request) ([]Path, error) {
	if r.Entry.IngressClass != "" {
		return n.traceFromIngress(r), nil
	}
	flow := &Flow{}
	hop, err := n.start(&r, flow)
	if err != nil {
		return nil, err
	}
	return n.In(cmp.Or(r.Source.Cluster, r.Entry.Cluster)).trace(hop, flow), nil
}

// TraceCall traces a connection whose addresses are known, starting at a proxy. An empty identity
// means the proxy's own.
func (n *Network) TraceCall(proxy *mesh.Proxy, identity string, call calls.Call) []Path {
	pod := n.PodOf(proxy)
	if identity != "" {
		impersonated := *pod
		impersonated.identity, pod = identity, &impersonated
	}
	if call.Via == calls.Outbound {
		return n.trace(OutboundCapture, &Flow{Call: call, Request: &Request{}, From: pod, At: pod})
	}
	return n.trace(Envoy, &Flow{Call: call, Request: &Request{}, At: pod})
}

// start sets the first flow of a request, and returns its first hop.
func (n *Network) start(r *Request, flow *Flow) (Hop, error) {
	pod := n.Pod(r.Source)
	*flow = Flow{Call: r.Call(), Request: r, At: pod}
	switch {
	case r.Source.External:
		flow.Via = calls.Direct
		return Ingress, nil
	case pod == nil:
		return nil, fmt.Errorf("%w: %s/%s", ErrNoSource, r.Source.Namespace, cmp.Or(r.Source.Pod, r.Source.Workload))
	case r.Callout != nil && !pod.HasProxy():
		return nil, fmt.Errorf("%w: %s/%s has no proxy", ErrNoSource, pod.Namespace, pod.Workload())
	case r.Callout != nil && r.Callout.direct.Host != "":
		flow.From = pod
		flow.Source = netip.AddrPortFrom(pod.Address, clientPort)
		return directHop{}, nil
	case r.Callout != nil:
		flow.From = pod
		return clusterHop{name: r.Callout.Cluster}, nil
	case pod.IsWaypoint():
		return nil, fmt.Errorf("%w: %s/%s is a waypoint, which only forwards requests; specify the client workload instead",
			ErrNoSource, pod.Namespace, pod.Workload())
	}
	flow.From, flow.Source = pod, netip.AddrPortFrom(cmp.Or(r.Source.Address, pod.Address), clientPort)
	return DNS, nil
}

// typicalSteps is the length of a path between two sidecars.
const typicalSteps = 8

func (n *Network) trace(first Hop, flow *Flow) (paths []Path) {
	stack := make([]*Step, 0, typicalSteps)
	var walk func(n *Network, hop Hop, flow *Flow, share float64)
	walk = func(n *Network, hop Hop, flow *Flow, share float64) {
		for _, b := range hop.forward(n, flow) {
			b.step.Hop, b.step.Flow = hop, flow
			stack = append(stack, b.step)
			if b.next != nil {
				walk(n.at(b.flow), b.next, b.flow, share*b.share)
			} else {
				paths = append(paths, Path{
					Share: share * b.share, Steps: slices.Clone(stack), Outcome: n.clientOutcome(stack), Harmless: n.harmlessFilters(stack),
				})
				paths[len(paths)-1].applyClientStall()
			}
			stack = stack[:len(stack)-1]
		}
	}
	walk(n.at(flow), first, flow, 1)
	return paths
}

// connect returns the first hop of a connection that leaves a pod, and the flow for that hop.
func (n *Network) connect(f Flow) (Hop, *Flow) {
	f.EastWest = false
	if f.entersAmbientGateway() || n.leavesCluster(f.NextHop()) {
		leaving := f
		leaving.Via, leaving.At = calls.Inbound, nil
		return CrossCluster, &leaving
	}
	return n.connectLocally(f)
}

// connectLocally is connect for an address that no other cluster has.
func (n *Network) connectLocally(f Flow) (Hop, *Flow) {
	f.Via, f.At = calls.Inbound, n.pods().byAddress[f.NextHop().Addr()]
	f.preferHBONE()
	if f.At == nil && f.Tunnel == nil && n.services().byAddress[f.Destination.Addr()] != nil {
		return KubeProxy, &f
	}
	return NetworkPolicy, &f
}
