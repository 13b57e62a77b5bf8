package suggest

import (
	"fmt"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/reconciler"
)

// isPinned reports whether a Sidecar's owner has ruled out narrowing it. Any value but "false" counts, so that a typo is safe.
func isPinned(s *sidecar) bool {
	value, found := s.Annotations[snapshot.KeepImportsAnnotation]
	return found && value != "false"
}

// pinnedReason explains why the clients of a target keep their imports, or returns "".
func (t *target) pinnedReason() string {
	if !t.ownsSidecar() || !isPinned(t.applied) {
		return ""
	}
	return refText(t.applied.Ref()) + " has the annotation " + snapshot.KeepImportsAnnotation + "."
}

func sidecarKeys(manifests []runtime.Object) map[snapshot.Key]bool {
	keys := map[snapshot.Key]bool{}
	for _, object := range manifests {
		if s, ok := object.(*networkingv1.Sidecar); ok {
			keys[(&snapshot.Meta{Kind: "Sidecar", Namespace: s.Namespace, Name: s.Name}).Key()] = true
		}
	}
	return keys
}

// unwritable explains why --update cannot write one of a target's drafts, or returns "". The drafts depend on each other.
func (dr *drafter) unwritable(drafts []*draft) string {
	for _, d := range drafts {
		if dr.Files == nil || dr.Files.has(&d.sidecar) {
			continue
		}
		reason := dr.Files.cannotAdd(d.sidecar.Namespace)
		if existing := snapshot.Find(dr.config().Sidecars, d.sidecar.Key()); existing != nil {
			if other := dr.Files.cannotAdopt(existing, dr.AddOnly); other != "" {
				reason = other
			}
		}
		if reason == "" {
			continue
		}
		if len(d.missing) > 0 {
			dr.report.Unrepaired = append(dr.report.Unrepaired, Skipped{refText(d.sidecar.Ref()), reason})
		}
		return reason
	}
	return ""
}

// cannotAdd explains why no Sidecar of a namespace can be added to the files, or returns "".
func (f *Files) cannotAdd(namespace string) string {
	if f.unusable != nil {
		return "A file in " + f.path + " cannot be edited, and might already define it."
	}
	name := f.nameForNew(namespace)
	supplied := ""
	if one := f.named(name); one != nil {
		supplied = one.namespace
	} else {
		supplied = kustomizationBeside(name).Namespace
	}
	if supplied != "" && supplied != namespace {
		return fmt.Sprintf("The Sidecars in %s get the namespace %s when they are deployed. Update another file with -n %s.",
			name, supplied, namespace)
	}
	return ""
}

// cannotAdopt explains why an existing Sidecar must not be copied into the files, or returns "".
// A repair, or a directory of teams' files, never becomes a second source of a Sidecar.
func (f *Files) cannotAdopt(s *sidecar, isRepair bool) string {
	lookalike := slices.IndexFunc(f.unapplied, func(written *sidecar) bool { return mightRenderAs(written, s) && hasSameEgress(written, s) })
	switch {
	case lookalike >= 0:
		return fmt.Sprintf("It might be the Sidecar at %s, deployed with another namespace or name. Use the chart or kustomization as input.",
			f.unapplied[lookalike].Source)
	case !isRepair && !f.isDir:
		return ""
	case f.inInput[s.Key()] && isRegularFile(s.Source.File):
		return fmt.Sprintf("It is defined in %s. Specify that file with --update.", s.Source.File)
	case len(f.definedIn) == 0:
		return ""
	case s.ManagedBy != nil:
		return fmt.Sprintf("It is not in %s, and %s deploys it. Specify its source with --update.", f.path, reconciler.Describe(s.ManagedBy))
	case isRepair:
		return fmt.Sprintf("It is not in %s. Specify the file that defines it with --update, or a new file.", f.path)
	}
	return ""
}

// SourceOf returns the manifest file that defines the Sidecar of a finding, or "" if the input has it from a cluster or snapshot.
func (r *Report) SourceOf(finding *Finding) string {
	ref := finding.Sidecar
	key := (&snapshot.Meta{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}).Key()
	if ref.Namespace == finding.Namespace && r.inManifests[key] && isRegularFile(ref.Source.File) {
		return ref.Source.File
	}
	return ""
}

// IsTemplate reports whether --update would refuse a file from SourceOf, because a template or patch produces its Sidecars.
func (r *Report) IsTemplate(name string) bool {
	if name == "" {
		return false
	}
	if _, known := r.templates[name]; !known {
		files, err := ReadFiles(name)
		if err == nil {
			files.inInput = r.inManifests
			err = files.register(r.current.Mesh().Snapshot)
		}
		r.templates[name] = err != nil
	}
	return r.templates[name]
}

// managerOf returns the tool that deploys a target's Sidecar. A new Sidecar belongs with the workloads that it applies to.
func (b *baseline) managerOf(t *target) string {
	if t.ownsSidecar() {
		return reconciler.Describe(t.applied.ManagedBy)
	}
	for i := range b.snap.Workloads {
		if w := &b.snap.Workloads[i]; w.Namespace == t.namespace && w.ManagedBy != nil {
			return reconciler.Describe(w.ManagedBy)
		}
	}
	return ""
}

func (b *baseline) findingOf(t *target, client string) Finding {
	return Finding{Namespace: t.namespace, Client: client, Sidecar: t.applied.Ref(), ManagedBy: b.managerOf(t)}
}
