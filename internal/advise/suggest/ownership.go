package suggest

import (
	"strings"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// pinnedReason explains why the clients of a target keep their imports, or returns "".
func (t *target) pinnedReason() string {
	if !t.ownsSidecar() || !dependency.IsPinned(&t.applied.Meta) {
		return ""
	}
	return refText(t.applied.Ref()) + " has the annotation " + snapshot.KeepImportsAnnotation + "."
}

// ownerReason explains why no manifest can change a target's Sidecar, or returns "".
func (t *target) ownerReason() string {
	if !t.ownsSidecar() || t.applied.Ownership == nil || len(t.applied.Ownership.Owners) == 0 {
		return ""
	}
	owner := t.applied.Ownership.Owners[0]
	kind, _, _ := strings.Cut(owner.Kind, ".")
	return kind + " " + owner.Name + " owns " + refText(t.applied.Ref()) + ", and its controller would revert a direct change."
}

// OwnerReason is empty unless a controller generates the Sidecar. It then names the owner, in a sentence.
func (f *Finding) OwnerReason() string { return f.ownerReason }

// SidecarKeys returns the Sidecars among some manifests.
func SidecarKeys(manifests []runtime.Object) map[snapshot.Key]bool {
	keys := map[snapshot.Key]bool{}
	for _, object := range manifests {
		if s, ok := object.(*networkingv1.Sidecar); ok {
			keys[(&snapshot.Meta{Kind: "Sidecar", Namespace: s.Namespace, Name: s.Name}).Key()] = true
		}
	}
	return keys
}

// SourceOf returns the manifest that defines the Sidecar of a finding, or "" if the input has it from a cluster or snapshot.
func (r *Report) SourceOf(finding *Finding) string {
	ref := finding.Sidecar
	key := (&snapshot.Meta{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}).Key()
	if ref.Namespace == finding.Namespace && r.inManifests[key] {
		return ref.Source.File
	}
	return ""
}

// managerOf returns the tool that deploys a target's Sidecar. A new Sidecar belongs with the workloads that it applies to.
func (b *baseline) managerOf(t *target) string {
	if t.ownsSidecar() {
		return reconciler.Describe(t.applied.ManagedBy)
	}
	return reconciler.Describe(delivery.MainManager(b.snap, t.namespace))
}

func (b *baseline) findingOf(t *target, client string) Finding {
	return Finding{Namespace: t.namespace, Client: client, Sidecar: t.applied.Ref(), ManagedBy: b.managerOf(t), ownerReason: t.ownerReason()}
}
