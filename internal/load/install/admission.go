package install

import (
	"fmt"
	"slices"
	"strings"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/validation"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// controlPlanes returns a view of each istiod in r, or else in the mesh that r is overlaid on, which may be nil.
// It returns at least one view.
func controlPlanes(r *load.Result, overrides snapshot.Overrides, on *snapshot.Snapshot) []*mesh.View {
	builder := snapshot.NewBuilder()
	for _, o := range r.Objects {
		if d, ok := o.Obj.(*appsv1.Deployment); ok && snapshot.DiscoveryContainer(d) != nil {
			builder.Add(d, o.Source)
		}
	}
	snap := builder.Build()
	if len(snap.Istiods) == 0 && on != nil {
		snap.Istiods = on.Istiods
	}
	snap.Overrides = snapshot.Overrides{IstioVersion: overrides.IstioVersion, DefaultVersion: overrides.DefaultVersion, Env: overrides.Env}
	return mesh.New(snap).Views
}

// Ambient reports whether r installs Istio with ambient mode enabled.
func Ambient(r *load.Result) bool {
	return slices.ContainsFunc(controlPlanes(r, snapshot.Overrides{}, nil), func(v *mesh.View) bool { return v.Flags.Ambient })
}

// Validate applies the validation rules that depend on the Istio version, which is unknown while files are decoded.
// It replaces each rejected object with a diagnostic. The mesh that r is overlaid on may be nil.
func Validate(r *load.Result, overrides snapshot.Overrides, on *snapshot.Snapshot) {
	oldest := slices.MinFunc(controlPlanes(r, overrides, on), func(a, b *mesh.View) int {
		return a.Version.Compare(b.Version)
	})
	version, isAssumed := oldest.Version, oldest.Istiod == nil && overrides.IstioVersion == "" && r.Rendering != nil
	if r.Rendering != nil && uint64(version.Minor) > minorOf(snapshot.DefaultVersion) {
		r.Rendering.Unanalyzed = append(r.Rendering.Unanalyzed, r.Rendering.NewerFields...)
	}
	if isAssumed { // an assumed version says nothing about the CRDs that istiod needs
		r.Objects = slices.DeleteFunc(r.Objects, isGatewayAPICRD)
	}
	r.Objects = slices.DeleteFunc(r.Objects, func(o load.Object) bool {
		if oldest.Behaviours.ForbidsInternalAnnotation && rejectInternalAnnotation(r, o) {
			return true
		}
		if policy, ok := o.Obj.(*securityv1.AuthorizationPolicy); ok && policy.UID == "" && !isAssumed {
			return rejectIfTooNew(r, o, version)
		}
		gateway, ok := o.Obj.(*networkingv1.Gateway)
		if !ok || gateway.UID != "" { // a stored object is not validated again
			return false
		}
		for _, problem := range validation.Object(gateway) {
			if problem.SinceMinor > 0 && isAssumed { // the resource suggests an older version, but a change that adds it has no verdict
				message := effect.Problem("Istio 1.%d and later reject this resource (%s), so the mesh is assumed to be older.",
					problem.SinceMinor, problem.String()).Next("Specify its version with --istio-version.")
				text := message.String()
				r.Gaps = append(r.Gaps, result.Gap{Kind: result.Assumed, Object: refOf(o), Text: text})
				r.Rendering.Unanalyzed = append(r.Rendering.Unanalyzed, render.Unanalyzed{
					Object: refOf(o), Digest: gateway.Namespace + "/" + gateway.Name + text, Reason: message, OnlyNew: true,
				})
			} else if problem.SinceMinor > 0 && version.AtLeast(1, problem.SinceMinor, 0) {
				r.Diagnostics = append(r.Diagnostics, result.Diagnostic{
					Source: o.Source, Object: refOf(o), Text: problem.String(), Document: toYAML(gateway),
				})
				return true
			}
		}
		return false
	})
}

// rejectInternalAnnotation adds a diagnostic for a new Istio resource with an annotation that only istiod may set.
func rejectInternalAnnotation(r *load.Result, o load.Object) bool {
	meta, hasMeta := o.Obj.(metav1.Object)
	isIstio := strings.HasSuffix(o.Obj.GetObjectKind().GroupVersionKind().Group, ".istio.io")
	if !hasMeta || !isIstio || meta.GetUID() != "" {
		return false
	}
	for _, key := range mesh.InternalAnnotations {
		if _, isSet := meta.GetAnnotations()[key]; isSet {
			text := "metadata.annotations: " + key + " is reserved for istiod. Remove this annotation"
			r.Diagnostics = append(r.Diagnostics, result.Diagnostic{Source: o.Source, Object: refOf(o), Text: text})
			return true
		}
	}
	return false
}

// rejectIfTooNew adds a diagnostic for an object that only a later version of Istio accepts.
func rejectIfTooNew(r *load.Result, o load.Object, version mesh.Version) bool {
	for _, problem := range validation.Object(o.Obj) {
		if problem.BeforeMinor > 0 && !version.AtLeast(1, problem.BeforeMinor, 0) {
			text := fmt.Sprintf("%s before Istio 1.%d", problem, problem.BeforeMinor)
			r.Diagnostics = append(r.Diagnostics, result.Diagnostic{Source: o.Source, Object: refOf(o), Text: text})
			return true
		}
	}
	return false
}

func isGatewayAPICRD(o load.Object) bool {
	ref := refOf(o)
	return ref.Kind == "CustomResourceDefinition" && strings.HasSuffix(ref.Name, ".gateway.networking.k8s.io")
}
