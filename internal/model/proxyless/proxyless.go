// Package proxyless recognizes the pods that use proxyless gRPC. Their application gets xDS itself, and they run no Envoy.
package proxyless

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// GapCode identifies the limitation that Gap returns.
const GapCode result.GapCode = "proxyless-grpc"

// TrafficAdvice replaces the advice to scrape the proxies, for clients that the traffic data lacks.
const TrafficAdvice = "These clients use proxyless gRPC, so no Envoy reports their requests. " +
	"List all their hosts in a CSV file, and add it with --traffic."

// Gap returns the limitation of the prediction for such pods. The caller adds their names.
func Gap() result.Gap {
	return result.Gap{
		Kind: result.Assumed, Counted: true, Code: GapCode,
		Text: "pods that use proxyless gRPC are predicted as if they had a sidecar, so their sizes and requests can be wrong",
	}
}

// Is reports whether a pod requests one of Istio's gRPC injection templates, or its agent requests the gRPC generator.
// The second case covers custom and default templates (Istio manifests/charts/istio-control/istio-discovery/files/grpc-agent.yaml).
func Is(pod *snapshot.Pod) bool {
	for template := range strings.SplitSeq(pod.Annotations["inject.istio.io/templates"], ",") {
		if name := strings.TrimSpace(template); name == "grpc-agent" || name == "grpc-simple" {
			return true
		}
	}
	requestsGRPC := func(e snapshot.EnvVar) bool { return e.Name == "ISTIO_META_GENERATOR" && e.Value == "grpc" }
	return pod.Proxy != nil && slices.ContainsFunc(pod.Proxy.Env, requestsGRPC)
}
