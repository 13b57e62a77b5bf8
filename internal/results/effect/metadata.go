package effect

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// selectedKinds have labels that selectors match, or that describe workloads. A Gateway's labels are copied to its pods.
var selectedKinds = []string{"Namespace", "Node", "Pod", "WorkloadEntry", "EndpointSlice", "Endpoints", "Gateway.gateway.networking.k8s.io"}

// istiodKeys are parts of the label and annotation keys that istiod reads on other kinds.
var istiodKeys = []string{"istio.io", "topology", "kubernetes.io/ingress.class", "ingressclass.kubernetes.io"}

// OnlyRelabels reports an edit of only labels and annotations that istiod does not read, such as a chart's version.
func OnlyRelabels(in *result.Input) bool {
	if len(in.Fields) == 0 || !in.DigestOf.IsZero() || slices.Contains(selectedKinds, in.Ref().Kind) {
		return false
	}
	return !slices.ContainsFunc(in.Fields, istiodMayRead)
}

func istiodMayRead(field result.FieldChange) bool {
	if !strings.HasPrefix(field.Path, "metadata.labels") && !strings.HasPrefix(field.Path, "metadata.annotations") {
		return true
	}
	keys := field.Path
	if keys == "metadata.labels" || keys == "metadata.annotations" { // the whole map is added or removed
		keys = field.Before + field.After
	}
	return slices.ContainsFunc(istiodKeys, func(part string) bool { return strings.Contains(keys, part) })
}
