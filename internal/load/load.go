// Package load reads the resources of a mesh from manifests, a snapshot or a cluster. It decodes them
// into their API types, records their source locations and reports invalid input.
//
// It does not synthesize anything. An invalid document is omitted without affecting the rest of its file.
package load

import (
	"io"
	"io/fs"
	"maps"
	goruntime "runtime"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Options say what to read. Filenames, Recursive and Kustomize mean what -f, -R
// and -k mean to kubectl, but that a directory with a kustomization stands for
// what that builds.
type Options struct {
	Filenames []string // files, directories, glob patterns, "-" for standard input
	Recursive bool     // also the directories in a directory
	Kustomize string   // directory of a kustomization; empty: none
	// Exclude are patterns of what is left out of the directories: of names, or
	// of paths if they have a slash; ** stands for any directories.
	Exclude []string
	// MayBeMissing: a name that stands for no file is noted in Result.Missing;
	// else it is an error.
	MayBeMissing bool
	// Tree is where the names are looked for, with slashes and from its root;
	// nil: on the disk.
	Tree      fs.FS
	Stdin     io.Reader
	Namespace string // of objects that carry none; empty: "default"
	// Whole keeps all of each object, for who prints them; else running Pods
	// have only what completion and a snapshot read.
	Whole bool
	// Kustomizations are built in addition to Kustomize.
	Kustomizations []string
	// Rendering controls how Helm charts and Flux and Argo CD resources are rendered.
	Rendering render.Settings
	// Cache shares decoded documents between two reads. It can be nil.
	Cache *DocumentCache
}

// AllKustomizations returns Kustomize, if it is set, and Kustomizations.
func (o *Options) AllKustomizations() []string {
	if o.Kustomize == "" {
		return o.Kustomizations
	}
	return append([]string{o.Kustomize}, o.Kustomizations...)
}

// Object is one decoded object. Obj is a pointer to a type of k8s.io/api, or of
// istio.io/client-go: whatever version an Istio object is written in, it
// becomes the type of the newest one, since istiod makes no difference.
type Object struct {
	Obj    runtime.Object
	Source result.Source
	// TextLines are the lines of the file at which the texts of a ConfigMap
	// begin, by key; without those that are not written line by line.
	TextLines map[string]int
	// Partial: the API server refuses it, and this is what could be read. Only istiod's Deployment is.
	Partial bool
	// NoNamespace reports that the manifest omits metadata.namespace, so the namespace comes from its context.
	NoNamespace bool
	// GuessedNamespace is that of snapshot.AppConfig.
	GuessedNamespace bool
	// IsRendered reports that a tool produced the object, so Source can be a values or settings file.
	IsRendered bool
	// ManagedBy is the GitOps resource or Helm release from which the object was rendered, or nil.
	ManagedBy *result.Ref
	// DerivedFrom is the Istio installation from whose settings package install derived the object, or nil.
	DerivedFrom *result.Ref
	// WrittenContainer is istiod's container before package install replaced its references to ConfigMaps, or nil.
	WrittenContainer *corev1.Container
	// Provenance is set for the objects that package complete generates.
	Provenance *snapshot.Provenance
	// Layout is set for the manifest of a policy.
	Layout *snapshot.Layout
}

// Result is what was read, in the order of the input.
type Result struct {
	Objects        []Object
	Unmodelled     []snapshot.Unmodelled // objects of kinds that istiod reads and the model does not
	UnmodelledJSON [][]byte              // the objects of Unmodelled, one each
	Diagnostics    []result.Diagnostic
	Ignored        map[string]int // objects of kinds that istiod does not read, by kind.group
	Elsewhere      []snapshot.Key // see snapshot.Snapshot.Elsewhere
	// AppConfigs have the hosts that the CustomResources name.
	AppConfigs []snapshot.AppConfig
	// SecretSources are the manifests that might provide TLS Secrets.
	SecretSources []snapshot.SecretSource
	// CustomResources are the resources for which an operator might create Services and pods.
	CustomResources []snapshot.Key
	Gaps            []result.Gap // files that could not be read
	Missing         []string     // names that stand for no file, where that may be
	Passed          []Passed     // what was found in directories and not read
	Repeated        int          // objects that are given again, each with a diagnostic
	// Replaced are the objects that were dropped because a later definition has the same name.
	Replaced []Object
	// GatewayPatches are the partial Deployments that can only modify an existing gateway. Objects does not have them.
	GatewayPatches []Object
	// Saved is the saved snapshot that was among the files, which the objects
	// lie on top of; nil: none was.
	Saved *saved.Mesh
	// Releases are the Helm releases and remote sources that the input declares, rendered or not.
	Releases []release.Release
	// Rendering describes how the files were rendered. It is nil for other inputs.
	Rendering *render.Summary
}

// Snapshot compacts the objects, on all processors. Objects that were added to
// r or changed between load and here count; a saved snapshot does not.
func (r *Result) Snapshot() *snapshot.Snapshot {
	size := len(r.Objects)/goruntime.GOMAXPROCS(0) + 1
	parts := slices.Collect(slices.Chunk(r.Objects, size))
	builders := make([]*snapshot.Builder, len(parts))
	var group background.Group
	for i, part := range parts {
		builders[i] = snapshot.NewBuilder()
		group.Go(func() {
			for _, o := range part {
				builders[i].SetManagedBy(o.ManagedBy)
				builders[i].SetProvenance(o.Provenance)
				builders[i].SetLayout(o.Layout)
				if cm, ok := o.Obj.(*corev1.ConfigMap); ok {
					builders[i].AddConfigMap(cm, o.Source, o.TextLines)
					continue
				}
				builders[i].Add(o.Obj, o.Source)
			}
		})
	}
	group.Wait()
	b := snapshot.NewBuilder()
	for _, part := range builders {
		b.Absorb(part)
	}
	for _, m := range r.Unmodelled {
		b.AddUnmodelled(m)
	}
	for _, g := range r.Gaps {
		b.Gap(g)
	}
	for _, k := range r.Elsewhere {
		b.Elsewhere(k)
	}
	for _, config := range r.AppConfigs {
		b.AddAppConfig(config)
	}
	snap := b.Build()
	snap.SecretSources = r.SecretSources
	for _, o := range r.Objects {
		if m, isConfigMap := o.Obj.(*corev1.ConfigMap); isConfigMap {
			if config := livecluster.FindConfigMap(snap, m.Namespace, m.Name); config != nil {
				config.GuessedNamespace = o.GuessedNamespace
			}
		}
	}
	return snap
}

// seconds since 1970, 0 for the zero time.
func seconds(t metav1.Time) int64 {
	if t.Time.Equal(time.Time{}) {
		return 0
	}
	return t.Unix()
}

func sortedKeys(m map[string]string) []string {
	return slices.Sorted(maps.Keys(m))
}
