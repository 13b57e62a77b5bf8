package load

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// routeOwners are the kinds whose controllers create Istio routes, which Kubernetes deletes with their owner.
var routeOwners = []string{
	effect.KnativeService, "Route.serving.knative.dev", "DomainMapping.serving.knative.dev",
	"InferenceService.serving.kserve.io", "InferenceGraph.serving.kserve.io", "SeldonDeployment.machinelearning.seldon.io",
	"APIRule.gateway.kyma-project.io",
}

func isRouteOwner(kind string) bool { return slices.Contains(routeOwners, kind) }

// noteRouteOwner records a resource whose removal makes a comparison incomplete. So does an edit that can withdraw its routes.
func (t *parsedText) noteRouteOwner(doc source.Document) {
	doc.Namespace = cmp.Or(doc.Namespace, t.namespace)
	var o struct {
		Metadata struct{ Labels map[string]string }
		Spec     struct {
			Ref struct{ Kind, Name string } // of a DomainMapping
		}
	}
	_ = doc.Decode(&o) // the resource's name is enough to detect its removal
	part := render.Unanalyzed{
		Object: doc.Ref(),
		Digest: source.Digest(doc.ID, o.Spec.Ref), OnlyExisting: true, Subject: "this resource",
		Reason: effect.Problem("its controller creates routes, so requests to its hosts might fail."),
	}
	const private = "cluster-local"
	labels := o.Metadata.Labels
	isPublic := labels["networking.knative.dev/visibility"] != private && labels["networking.kserve.io/visibility"] != private
	part.EditMatters = !isPublic || o.Spec.Ref.Name != ""
	t.unanalyzed = append(t.unanalyzed, part)
	if isPublic {
		part.Digest, part.Subject = source.Digest(doc.ID, "public"), "the public route of this resource"
		t.unanalyzed = append(t.unanalyzed, part)
	}
}
