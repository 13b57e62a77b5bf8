package dataplane

import (
	"net/http"
	"net/netip"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// envoyHop runs a request through a client sidecar, a gateway, a waypoint or a server sidecar.
type envoyHop struct{}

func (envoyHop) forward(n *Network, f *Flow) []branch {
	if block := n.BlockedDependency(f.At); block != nil && !f.fromAssumedClient() {
		return finishBlocked(block)
	}
	if ended := f.checkCrossing(); ended != nil {
		return ended
	}
	if !f.trustsServer() {
		return finish(Step{}, WrongServerIdentity)
	}
	if inLoop(f) {
		// X-Forwarded-For grows on each pass until Envoy rejects the headers (istio/istio#1462).
		loop := finish(Step{}, RoutingLoop)
		if !f.Origin.Envoy.Upstream.Connection {
			loop[0].step.Outcome.Status = http.StatusRequestHeaderFieldsTooLarge
		}
		return loop
	}
	call := f.Call
	call.Receiver = f.At.Identity()
	walk, lacking := n.followAccepted(n.EnvoyFor(f), &call)
	branches := n.branchesOf(f, walk)
	for _, b := range branches {
		b.step.Lacking = lacking
	}
	return branches
}

// branchesOf turns Envoy's decisions into outcomes and upstream connections.
func (n *Network) branchesOf(f *Flow, walk calls.Walk) (branches []branch) {
	for i := range walk {
		b := &walk[i]
		step := &Step{Envoy: b, Outcome: Outcome{Outcome: b.Outcome, Reason: envoyReason(&f.Call, b)}}
		n.weighUnknowns(f, step)
		if reason := step.Outcome.Reason; f.fromAssumedClient() && (reason == Passthrough || reason == RegistryOnly) {
			next, flow := n.connect(f.withAutoMTLS())
			return proceed(Step{}, next, flow)
		}
		step.applyRejections(n.rejectionsAt(f.At, n.EnvoyFor(f)))
		n.authorize(f, step)
		n.failCallouts(f, step)
		n.askPicker(f, step)
		share := b.Share
		if late := timedOut(f, step); late.share > 0 {
			if branches, share = append(branches, late), share-late.share; share <= 0 {
				continue
			}
		}
		if step.Envoy.Upstream == nil {
			branches = append(branches, branch{share: share, step: step})
			continue
		}
		for _, group := range n.groupReplicas(n.forwardTargets(f, b.Upstream.Endpoints)) {
			next, flow := n.upstream(f, step, group.endpoint)
			branches = append(branches, branch{share * group.share, step, next, flow})
		}
	}
	return branches
}

// upstream returns the hop and the flow for the connection from an Envoy to an endpoint.
func (n *Network) upstream(f *Flow, step *Step, endpoint *calls.Endpoint) (Hop, *Flow) {
	identity, address := f.At.Identity(), f.At.Address
	if f.fromAssumedClient() {
		identity, address = f.Request.Source.Principal, f.Source.Addr()
	}
	next := *f
	next.Call = step.Envoy.Upstream.Call(*endpoint, netip.AddrPortFrom(address, clientPort), identity)
	if f.atServerSidecar() {
		next.Proxied = true
		return Container, new(next) // only this branch allocates
	}
	next.From, next.Origin, next.Endpoint = f.At, step, endpoint
	if !endpoint.Forwarded {
		next.crossing = nil
	}
	if f.AtAmbientGateway() && !endpoint.Tunnel.IsValid() {
		next.At = n.podFor(endpoint.Address.Addr(), endpoint)
		next.EastWest = false
		return untunneledHop{}, new(next)
	}
	hop, flow := n.connect(next)
	if _, inCluster := n.resolveEndpoint(f.At, endpoint); inCluster {
		hop = endpointDNSHop{}
	}
	return hop, flow
}

// misdirected reports whether a sidecar routed a request for another host to a headless Service. Its cluster has no endpoints
// of its own, so the connection goes to the address of that other host.
func (n *Network) misdirected(f *Flow) bool {
	if f.At != nil || f.Origin == nil || f.Origin.Flow.Via != calls.Outbound || f.Request.Host == "" ||
		literalAddress(f.Request.Host).IsValid() ||
		f.Origin.Envoy.Upstream.Cluster.GetType() != clusterv3.Cluster_ORIGINAL_DST || !calls.OfMesh(f.Endpoint.TLS) {
		return false
	}
	backend := f.Origin.Backend()
	svc, called := PreferredService(f.From.view.ServicesByHost(backend.Host), backend.Port), n.Resolve(f.From, f.Request.Host, f.Request.Port)
	return svc != nil && svc.Kubernetes && called.Service == nil && (called.Registered == nil || !called.Registered.Kubernetes)
}

func (envoyHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	// A proxy can rewrite a request, so only the first one is known to receive the original host.
	first := f.Request != nil && !f.atServerSidecar()
	if !first && f.At.relays() {
		next := relay{cluster: n.cluster, gateway: f.At, address: f.Destination}
		if f.Tunnel != nil {
			next.tunnel = *f.Tunnel
		}
		fp.postpone(next)
		return
	}
	survey := n.Analyzer.Survey(n.EnvoyFor(f), &f.Call, first)
	n.inspectEnvoy(f, &survey, fp)
}

func (n *Network) inspectEnvoy(f *Flow, survey *calls.Survey, fp *Fingerprint) {
	fp.add(survey.Digest)
	fp.add(uint64(n.EnvoyFor(f).Version.Simulated()))
	fp.add(n.egressDigest(f.At))
	for _, rejected := range n.rejectionsAt(f.At, n.EnvoyFor(f)) {
		fp.addText(rejected.Resource())
	}
	for _, c := range n.blockedCallouts(f.At) {
		fp.addText(c.Cluster)
	}
	n.inspectPickers(f.At, fp)
	for _, peer := range survey.Peers {
		fp.addConditions(n.peerCondition(peer))
	}
	if f.From != f.At || f.Via == calls.Inbound { // a client's own attributes are covered by conditions
		fp.addText(f.At.Identity())
	}
	if f.At.relays() || len(survey.Authorizers) > 0 { // it is the client of further connections
		addValue(fp, f.At.Address)
		fp.add(f.At.Attributes())
	}
	for _, cluster := range survey.Clusters {
		n.inspectCluster(f, cluster, fp)
	}
	for _, name := range survey.Authorizers {
		n.inspectAuthorizer(f, name, fp)
	}
	if f.fromAssumedClient() {
		n.inspectAddress(f.Destination, fp)
	}
}

// inspectCluster adds a cluster and everything behind its endpoints.
func (n *Network) inspectCluster(f *Flow, cluster *calls.ClusterSurvey, fp *Fingerprint) {
	if fp.add(cluster.Digest); cluster.Digest == 0 && f.At.view.MissingClusters != nil {
		fp.add(n.registry(f.At.view).hosts) // covers every result of MayBeDefinedElsewhere
	}
	switch {
	case f.atServerSidecar():
		for _, endpoint := range cluster.Endpoints(&f.Call) {
			Container.inspect(n, f.to(endpoint.Address), fp)
		}
		return
	case cluster.DependsOnCall():
		addValue(fp, expectationsOf(f.At.view, cluster.Name))
		n.inspectEndpoints(n.groupReplicas(cluster.Endpoints(&f.Call)), fp)
		return
	case len(cluster.Endpoints(&f.Call)) == 0:
		n.inspectDetours(f, backendOf(cluster.Name), fp)
		addValue(fp, mayRunElsewhere(f.At, cluster.Name))
		return
	}
	n.inspectNamedEndpoints(f, cluster, fp)
	inspectOnce(n.fingerprints.clusters, cluster, fp, func(fp *Fingerprint) {
		addValue(fp, expectationsOf(f.At.view, cluster.Name))
		n.inspectUpstream(cluster, n.groupReplicas(cluster.Endpoints(&f.Call)), fp)
	})
}

// EnvoyFor returns the configuration that processes the flow of an Envoy step.
func (n *Network) EnvoyFor(f *Flow) *calls.Proxy {
	if f.atServerSidecar() {
		return n.Envoy(f.At, calls.Inbound)
	}
	return n.Envoy(f.At, calls.Outbound)
}

// atServerSidecar reports whether the flow arrives at a sidecar from the network.
func (f *Flow) atServerSidecar() bool {
	return !f.At.relays() && (f.Via == calls.Inbound || f.Via == calls.Direct && !f.Destination.Addr().IsLoopback())
}

// fromAssumedClient reports whether the flow leaves a client that is not in the input.
func (f *Flow) fromAssumedClient() bool {
	return f.Via == calls.Outbound && f.Request.Source.Principal != ""
}

// withAutoMTLS returns the flow as a sidecar with default settings would send it.
func (f *Flow) withAutoMTLS() Flow {
	next := *f
	next.assumesAutoMTLS = true
	next.TLS = append([]calls.TLS{{ALPN: calls.IstioALPN(f.Protocol), Certificate: true, Identity: f.Request.Source.Principal}}, f.TLS...)
	return next
}

// maxPasses is how often a gateway port can process one request, if each pass rewrites it.
const maxPasses = 3

// inLoop reports whether the request has already passed this proxy in the same form.
func inLoop(f *Flow) bool {
	passes := 0
	for step := f.Origin; step != nil; step = step.Flow.Origin {
		earlier := step.Flow
		if earlier.At != f.At || earlier.Via != f.Via || earlier.Destination.Port() != f.Destination.Port() {
			continue
		}
		same := earlier.Authority == f.Authority && earlier.Path == f.Path && len(earlier.TLS) == len(f.TLS) &&
			len(calls.Differing(earlier.Header, f.Header)) == 0
		if passes++; same && earlier.From == f.From || passes == maxPasses {
			return true
		}
	}
	return false
}
