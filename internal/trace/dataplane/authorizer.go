package dataplane

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// clusterHop sends a request from a proxy to one of its clusters, without filters or routes.
type clusterHop struct{ name string }

func (h clusterHop) forward(n *Network, f *Flow) []branch {
	return n.branchesOf(f, n.EnvoyFor(f).Send(h.name, f.Call))
}

// inspect has nothing to add: envoyHop inspects these clusters.
func (clusterHop) inspect(*Network, *Flow, *Fingerprint) {}

// inspectAuthorizer adds the cluster of an external authorizer, and everything behind its endpoints.
func (n *Network) inspectAuthorizer(f *Flow, name string, fp *Fingerprint) {
	cluster := n.Analyzer.Cluster(n.Envoy(f.At, calls.Outbound), name)
	fp.add(cluster.Digest)
	addValue(fp, expectationsOf(f.At.view, name))
	for _, group := range n.groupReplicas(cluster.Endpoints(&f.Call)) {
		fp.postpone(relay{cluster: n.cluster, address: group.endpoint.Address, tunnel: tunnelOf(group.endpoint)})
	}
	n.inspectNamedEndpoints(f, cluster, fp)
}

// Authorizer returns the destination of a check request. For a cluster that an EnvoyFilter adds, that is the DNS name of its
// endpoint, or otherwise the name of the cluster.
func (p *Path) Authorizer() Backend {
	if backend := p.Steps[0].Backend(); backend.Host != "" {
		return backend
	}
	cluster := p.Steps[0].Envoy.Outcome.Cluster
	if len(p.Steps) == 1 || p.Steps[1].Flow.Endpoint == nil {
		return Backend{Host: cluster}
	}
	endpoint := p.Steps[1].Flow.Endpoint
	return Backend{Host: cmp.Or(endpoint.Name, cluster), Port: int(endpointPort(endpoint))}
}

// authorize traces the check requests of an Envoy step, and ends the step if one of them fails. An authorizer that receives
// the check is assumed to allow the request.
func (n *Network) authorize(f *Flow, step *Step) {
	effects := &step.Envoy.Effects
	checks := effects.Checks
	effects.Checks = nil // keeps only the checks that reach an authorizer
	for _, check := range checks {
		failure, denied := Outcome{Outcome: check.Failure(), Reason: AuthorizerFailed}, false
		var path *Path
		if !slices.Contains(f.authorizers, check.Cluster) { // otherwise the authorizer's sidecar would ask it again, without end
			if path = n.failedCheck(f, &check); path == nil {
				effects.Checks = append(effects.Checks, check)
				continue
			}
			if !path.Outcome.Failed() && path.Last().Flow.At != nil { // unlike a public HTTPS port, a pod's port can be misnamed
				failure = notModeled("whether the external authorizer accepts plaintext on its TLS port")
			}
			// Envoy treats an HTTP response below 500 as a denial, and returns it to the client (ext_authz_http_impl.cc).
			status := path.Outcome.Status
			if denied = !check.Request.GRPC() && status != 0 && status < http.StatusInternalServerError; denied {
				failure.Status, failure.Details = status, "ext_authz_denied"
			}
		}
		if denied || !check.FailOpen {
			step.Check, step.Recursive = path, path == nil
			step.endAt(check.Step, "denies the request because the external authorization check fails", failure)
			return
		}
	}
}

// failedCheck returns a path on which a check request fails, or nil.
func (n *Network) failedCheck(f *Flow, check *calls.AuthorizerCheck) *Path {
	flow := &Flow{Call: check.Request, Request: &Request{}, From: f.At, At: f.At}
	flow.Via, flow.authorizers = calls.Outbound, append(slices.Clip(f.authorizers), check.Cluster)
	worst := Worst(n.trace(clusterHop{name: check.Cluster}, flow))
	mayBeStatic := worst.Outcome.Reason == NoCluster && backendOf(check.Cluster).Host == ""
	// Envoy sends the check as plaintext unless a DestinationRule originates TLS (istio/istio#48983).
	if mayBeStatic || !worst.Outcome.Failed() && worst.Outcome.Reason != PlaintextToTLSPort {
		return nil
	}
	return worst
}
