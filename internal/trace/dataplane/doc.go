// Package dataplane traces a request through a mesh, from the client's DNS lookup to the server's
// container. It is the only model of the request path: explain, test, lint and diff all use it.
//
// A request passes through a series of hops. Each hop ends the request or selects the next hop:
//
//	client pod:      DNS -> outbound capture -> Envoy --+
//	external client: ingress ---------------------------+
//	   +------------------------------------------------+
//	   +-> Service -> NetworkPolicy -> inbound capture -> Envoy -> container
//
// In ambient mode, ztunnel replaces the sidecar's Envoy at either end, and a waypoint is another Envoy in between.
//
// A connection to another cluster first passes the cross-cluster hop, which can lead to an east-west gateway.
//
// A pod that cannot start or stay ready ends a request at its DNS or inbound capture hop (startup.go).
//
// Hops that do not apply are skipped, and a gateway's Envoy opens a new connection. The DNS,
// ingress and Service hops read Kubernetes objects, because Kubernetes does not depend on what
// istiod sees.
//
// [Network.Trace] follows one request. [Network.Fingerprint] summarizes every hop that any request
// to the same destination could reach, so that a comparison can skip what did not change.
//
// Impact identifies the Services and external hosts that a change cannot affect, so diff does not trace requests to them. suggest
// uses it for the Services that it hides (edits.OfExports). A mesh with several clusters has no Impact. If request tracing starts to
// follow another filter's calls to a cluster, namesDestination must recognize the EnvoyFilters that add that filter.
package dataplane
