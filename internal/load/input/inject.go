package input

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// The values of --inject that are no namespaces.
const (
	injectAll  = "all"
	injectNone = "none"
)

// injection decides which namespaces are taken to be injected: those of
// --inject, else, if the manifests say nothing of it, all, and if they say it of some
// only, those others that have objects for sidecars. It is decided once for
// all versions of a mesh, by the first that has workloads: so a change that adds
// the first label takes no proxy away, and one that removes the last label does.
// If an existing Namespace gains that first label, no Namespace in the input had sidecars before.
func (o *Options) injection(versions ...[]*reading) (complete.Injection, error) {
	switch {
	case slices.Equal(o.Inject, []string{injectAll}):
		return complete.Injection{All: true}, nil
	case slices.Equal(o.Inject, []string{injectNone}):
		return complete.Injection{}, nil
	case len(o.Inject) > 0:
		return o.namedInjection(versions), o.checkInjected(slices.Concat(versions...))
	}
	for _, parts := range versions {
		for i := range parts {
			parts[i] = parts[i].forInjection()
		}
	}
	for _, parts := range versions {
		var files []*load.Result
		for _, r := range parts {
			if !r.manifests() { // a cluster says which pods have a proxy
				return complete.Injection{}, nil
			}
			files = append(files, r.files)
		}
		hasAmbientMode := slices.ContainsFunc(files, install.Ambient) || slices.ContainsFunc(files, complete.UsesAmbient)
		if hasAmbientMode && !o.AssumeSidecars {
			return inAmbientMesh(files, versions), nil
		}
		switch complete.SayingOf(files...) {
		case complete.Told:
			return o.withWaypoints(o.ofOthers(files, versions), files, versions), nil
		case complete.Silent:
			if o.AssumeSidecars && slices.ContainsFunc(files, hasAmbientWorkload) { // its move may have removed the last injection label
				return complete.Injection{Unlabelled: complete.Unsaid(files...)}, nil
			}
			notef := o.injectionNotes(versions)
			if placeholder.IsGatewayOnly(files...) {
				notef("note: no Namespace in the input enables injection, so Istio is assumed to run only gateways. Use --inject to override.")
				return o.withWaypoints(complete.Injection{Unknown: complete.Unsaid(files...)}, files, versions), nil
			}
			out := o.withWaypoints(complete.Injection{All: true}, files, versions)
			out.Guessed = true
			out.Except = outsideMesh(files, manifestsOf(slices.Concat(versions...)))
			declared := injectionLabelsOf(files...)
			if declared.gainsLabel(injectionLabelsOf(manifestsOf(slices.Concat(versions...))...)) {
				out.Except = slices.Sorted(maps.Keys(declared))
				notef("note: the change adds the input's first injection label, so these namespaces are assumed to have had no sidecars: %s. "+
					"Use --inject to override.", strings.Join(out.Except, ", "))
			} else if optedOut := complete.OptedOut(files...); len(optedOut) > 0 {
				out.Except = sets.List(sets.New(out.Except...).Insert(optedOut...)) // removing such a label enables nothing
				notef("note: no label in the input enables injection, so workloads are assumed to be in the mesh, except in these "+
					"namespaces: %s. Use --inject to override.", strings.Join(out.Except, ", "))
			} else if len(out.Except) > 0 {
				notef("note: the input has no injection labels, so workloads are assumed to be in the mesh, except in these namespaces "+
					"without Istio configuration: %s. Use --inject to override.", strings.Join(out.Except, ", "))
			} else if len(out.Ambient) == 0 {
				notef("note: the input has no injection labels, so all workloads are assumed to have a sidecar. " +
					"Use --inject to override.")
			} else {
				notef("note: the input has no injection labels, so namespaces with a waypoint are assumed to be in ambient mode. " +
					"All other namespaces are assumed to have sidecars. Use --inject to override.")
			}
			return out, nil
		}
	}
	return complete.Injection{}, nil
}

// injectionNotes returns Notef, unless a comparison has no workloads to which the notes about injection could apply.
func (o *Options) injectionNotes(versions [][]*reading) func(format string, args ...any) {
	if len(versions) == 1 || slices.ContainsFunc(manifestsOf(slices.Concat(versions...)), hasApplications) {
		return o.Notef
	}
	return func(string, ...any) {}
}

// istioContainers are the containers of gateways, ztunnel, istiod and istio-cni.
var istioContainers = []string{"istio-proxy", "discovery", "install-cni"}

func hasApplications(files *load.Result) bool {
	isApplication := func(c corev1.Container) bool { return !slices.Contains(istioContainers, c.Name) }
	return slices.ContainsFunc(files.Objects, func(o load.Object) bool {
		template := effect.PodTemplate(o.Obj)
		return template != nil && slices.ContainsFunc(template.Spec.Containers, isApplication)
	})
}

// namedInjection applies --inject to the namespaces that it names, without hiding a change to their injection labels.
func (o *Options) namedInjection(versions [][]*reading) complete.Injection {
	if len(versions) < 2 {
		return complete.Injection{Namespaces: o.Inject}
	}
	return complete.InjectionForChange(o.Inject, manifestsOf(versions[0]), manifestsOf(versions[1]))
}

func manifestsOf(read []*reading) (files []*load.Result) {
	for _, r := range read {
		if r.manifests() {
			files = append(files, r.files)
		}
	}
	return files
}

// ofOthers decides on the namespaces whose labels the files of a version lack, though they have those of
// others: by whether some version has objects for their sidecars.
func (o *Options) ofOthers(files []*load.Result, versions [][]*reading) (out complete.Injection) {
	out.Guessed = true
	all := manifestsOf(slices.Concat(versions...))
	for _, name := range complete.Unsaid(files...) {
		if complete.ForSidecars(name, all...) {
			out.Unlabelled = append(out.Unlabelled, name)
		} else {
			out.Unknown = append(out.Unknown, name)
		}
	}
	if len(out.Unlabelled) > 0 {
		o.Notef("note: these namespaces have Istio configuration but no valid Namespace manifest, "+
			"so their pods are assumed to have sidecars: %s. "+
			"Use --inject to override.",
			strings.Join(out.Unlabelled, ", "))
	}
	return out
}

// checkInjected refuses a name that no namespace of the files has.
func (o *Options) checkInjected(read []*reading) error {
	known := map[string]bool{}
	for _, files := range o.remoteFiles() {
		read = append(read, &reading{files: files})
	}
	for _, r := range read {
		if !r.manifests() {
			return nil
		}
		for _, obj := range r.files.Objects {
			if m, ok := obj.Obj.(metav1.Object); ok {
				known[m.GetNamespace()] = true
			}
			if ns, ok := obj.Obj.(*corev1.Namespace); ok {
				known[ns.Name] = true
			}
		}
	}
	delete(known, "")
	for _, name := range o.Inject {
		if !known[name] && !o.Rendering.InheritsInject {
			return misuse("--inject %s: the input has no such namespace. Available namespaces: %s",
				name, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
	}
	return nil
}
