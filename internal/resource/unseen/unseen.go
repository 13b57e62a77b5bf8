// Package unseen identifies the sidecars and servers that are assumed where the input lacks the workloads, and describes them to users.
// Package placeholder decides where they are assumed.
package unseen

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// The names and the port that assumed resources have in the model.
const (
	// OtherNamespace represents every namespace that the input does not mention.
	OtherNamespace = "any-other-namespace"
	// PeerNamespace has a server for sidecars that could otherwise call only their own namespace.
	PeerNamespace = "another-assumed-namespace"
	// SidecarName is the name of the assumed pod without labels, and the prefix of the others.
	SidecarName = "any-sidecar"
	// AnyService represents the Services of a namespace that has none in the input.
	AnyService = "any-assumed-service"
	// AnyPort is the port of an assumed Service if no resource names one. It is unusual, so that it shares no listener with a real Service.
	AnyPort     = 64998
	anyPortText = "64998"
)

const (
	// ForAnnotation has the value of result.Proxy.AssumedFor.
	ForAnnotation = "mesh-audit/assumed-for"
	// ServerLabel marks an endpoint that is assumed only so that sidecars have a destination. No route of the base shows that it exists.
	ServerLabel = "mesh-audit/assumed-server"
	// ComparisonLabel marks the endpoint of a route's backend that only a comparison assumes, because another repository might define it.
	ComparisonLabel = "mesh-audit/assumed-for-comparison"
)

// RequestsCode marks the gap for requests that get worse only for an assumed sidecar or server.
const RequestsCode result.GapCode = "assumed-workloads"

// PodListenersCode marks the gap for a port that starts to need a listener for each of some pods that the input lacks.
const PodListenersCode result.GapCode = "headless-pods-missing"

// SupplyWorkloads is the next step if a result depends on assumed workloads.
const SupplyWorkloads = "To check the real workloads, use --on with a cluster or its snapshot, or add their manifests " +
	effect.ToInput + "."

// IsSidecar reports whether a pod, which can be nil, is an assumed sidecar.
func IsSidecar(pod *snapshot.Pod) bool { return pod != nil && pod.Idle && pod.Placeholder() }

// For returns the workloads that a pod represents, such as "namespace billing". It returns "" unless the pod is an assumed sidecar.
func For(pod *snapshot.Pod) string {
	if !IsSidecar(pod) {
		return ""
	}
	return pod.Annotations[ForAnnotation]
}

// IsAnyService reports whether an xDS resource, which is for a host or for none, exists only for AnyService or AnyPort.
func IsAnyService(host, resource string) bool {
	return strings.HasPrefix(host, AnyService+".") || resource == anyPortText || resource == "0.0.0.0_"+anyPortText
}
