package install

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The layout of the AKS add-on, from "Configure Istio-based service mesh add-on" in the AKS documentation.
const (
	aksNamespace    = "aks-istio-system"
	aksSharedPrefix = "istio-shared-configmap-"
)

var aksRevision = regexp.MustCompile(`^asm-1-(\d\d)$`)

// AddManaged adds the control planes of the AKS add-on if the input refers to them and has no istiod.
// The input must describe a whole mesh: in an overlay, the result would replace the real istiod.
func AddManaged(ctx context.Context, r *load.Result, stored Resolved) error {
	if len(istiodRevisions(r.Objects)) > 0 {
		return nil
	}
	evidence := map[string]result.Ref{} // by revision
	for _, o := range r.Objects {
		switch obj := o.Obj.(type) {
		case *corev1.ConfigMap:
			if revision, shared := strings.CutPrefix(obj.Name, aksSharedPrefix); shared {
				evidence[revision] = refOf(o)
			}
		case *corev1.Namespace:
			if revision := obj.Labels[revisionLabel]; evidence[revision].IsZero() {
				evidence[revision] = result.Ref{Kind: "Revision", Name: revision, Source: o.Source}
			}
		}
	}
	for _, revision := range slices.Sorted(maps.Keys(evidence)) {
		match := aksRevision.FindStringSubmatch(revision)
		if match == nil {
			continue
		}
		version, _ := stored.resolve("1." + match[1]) // AKS installs each patch release itself
		c := chart{release: "istiod", namespace: aksNamespace, version: version, values: tree{
			"revision": revision, "global": tree{"istioNamespace": aksNamespace}, "env": tree{"SHARED_MESH_CONFIG": aksSharedPrefix + revision},
		}}
		in := &installation{source: evidence[revision], origin: aksOrigin(version)}
		in.manifests, in.err = c.istiod()
		for i, manifest := range in.manifests {
			in.manifests[i] = merge(manifest, tree{"metadata": tree{"annotations": tree{snapshot.AssumedAnnotation: "true"}}})
		}
		if err := in.addTo(ctx, r, nil); err != nil {
			return err
		}
	}
	return nil
}
