// Package complete synthesizes the state that a cluster adds to manifests: API defaults, cluster IPs, Pods with their
// proxies, EndpointSlices and ServiceEntry addresses. The rules are deterministic and summarized in docs/inputs.md.
// Synthesized objects have the annotation mesh-audit/assumed and are reported as assumptions. Values in the input are never replaced.
//
// It runs before the snapshot is built, because the complete command prints full manifests, and a snapshot does not keep enough
// fields for that.
package complete
