package effect

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Kinds of the custom resources whose controllers mesh-audit simulates.
const (
	Rollout           = "Rollout"
	Canary            = "Canary"
	KruiseStatefulSet = "StatefulSet.apps.kruise.io"
)

// IsRolloutKind reports whether a kind runs pods like an Argo Rollout. Each such manifest gets a synthesized ReplicaSet.
func IsRolloutKind(kind string) bool {
	return kind == Rollout || kind == "CloneSet" || kind == "DeploymentConfig" || kind == KruiseStatefulSet
}

// IsGenerator reports whether a kind matters only through the resources that its controller creates; see snapshot.Generator.
func IsGenerator(kind string) bool { return kind == Canary || IsRolloutKind(kind) }

// KnativeService is the kind of a resource for which Knative creates pods, and a Service with the same name.
const KnativeService = "Service.serving.knative.dev"

// OwnerLabels are the pod labels that controllers set to the name of their custom resource, by kind.
var OwnerLabels = map[string]string{KnativeService: "serving.knative.dev/service", "ScaledJob.keda.sh": "scaledjob.keda.sh/name"}

// IsWorkload reports whether the kind of a compared resource has a pod template.
// Other custom resources have their API group in their kind, and are compared only if they have a template.
func IsWorkload(kind string) bool {
	isCustom := strings.Contains(kind, ".") && !strings.HasSuffix(kind, "k8s.io") && !strings.HasSuffix(kind, ".istio.io")
	isBuiltIn := slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob"}, kind)
	return isCustom || isBuiltIn || IsRolloutKind(kind)
}

// Edits returns the inputs of a comparison as istiod sees them: the changed routes and Services of a Canary replace it,
// and have its ID. Checks that depend on the kind or the fields of an edit must use this list.
func Edits(d *result.Diff) []result.Input {
	if !slices.ContainsFunc(d.Inputs, func(in result.Input) bool { return in.Ref().Kind == Canary }) {
		return d.Inputs
	}
	generated := map[string][]result.Input{}
	for i := range d.Generated {
		in := &d.Generated[i].Input
		generated[in.ID] = append(generated[in.ID], *in)
	}
	var edits []result.Input
	for _, in := range d.Inputs {
		if in.Ref().Kind == Canary && len(generated[in.ID]) > 0 {
			edits = append(edits, generated[in.ID]...)
		} else {
			edits = append(edits, in)
		}
	}
	return edits
}

// OnlyReplacesPods reports an edit of a workload in which no analyzed field differs, such as a new image.
func OnlyReplacesPods(in *result.Input) bool {
	return in.Change == "changed" && in.Digest == "" && len(in.Fields) == 0 && in.Text == "" && IsWorkload(in.Head.Kind)
}
