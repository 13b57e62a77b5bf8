package delivery

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// object is a resource as a deployer renders it.
type object struct {
	id       source.ID // in the mesh. The document's own namespace or name can be missing or a variable.
	document source.Document
	deployer *deployer
	path     string   // of the file that defines it
	sidecar  *Sidecar // set for the Sidecars of the active deployers
}

func (o *object) value() map[string]any {
	var value map[string]any
	_ = o.document.Decode(&value) // an invalid document has no fields
	return value
}

func (w *workTree) objectsOf(d *deployer) []*object {
	if d.objects != nil {
		return d.objects
	}
	documents := slices.Clip(d.Documents)
	for _, f := range d.Files {
		documents = append(documents, source.Split(f.Name, f.Data)...)
	}
	d.objects = make([]*object, len(documents))
	for i, doc := range documents {
		d.objects[i] = &object{id: doc.ID, document: doc, deployer: d, path: w.realPath(doc.Source.File)}
	}
	return d.objects
}

var workloadKinds = sets.New("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob", "Pod",
	"Rollout", "CloneSet", "DeploymentConfig", "WorkloadEntry", "WorkloadGroup")

func isWorkload(id source.ID) bool {
	return workloadKinds.Has(id.Kind) || id.Group == "serving.knative.dev" && id.Kind == "Service"
}

func isLiteral(name string) bool {
	return name != unknownNamespace && len(validation.IsDNS1123Subdomain(name)) == 0
}

// meshWorkloads reports whether a workload has a proxy, by its name and namespace.
type meshWorkloads map[string]map[string]bool

func workloadsOf(snap *snapshot.Snapshot) meshWorkloads {
	all := meshWorkloads{}
	add := func(name, namespace string, hasProxy bool) {
		if all[name] == nil {
			all[name] = map[string]bool{}
		}
		all[name][namespace] = all[name][namespace] || hasProxy
	}
	for i := range snap.Workloads {
		add(snap.Workloads[i].Name, snap.Workloads[i].Namespace, false)
	}
	for i := range snap.Pods {
		_, name := mesh.OwnerOf(&snap.Pods[i])
		add(name, snap.Pods[i].Namespace, snap.Pods[i].Proxy != nil)
	}
	return all
}

// namespaceOf returns the only namespace that has most of the workloads whose manifests specify none, or "".
func (all meshWorkloads) namespaceOf(objects []*object) string {
	matches := map[string]int{}
	for _, o := range objects {
		if isWorkload(o.id) && !isLiteral(o.id.Namespace) {
			for namespace := range all[o.id.Name] {
				matches[namespace]++
			}
		}
	}
	best := slices.SortedFunc(maps.Keys(matches), func(a, b string) int { return matches[b] - matches[a] })
	if len(best) == 0 || len(best) > 1 && matches[best[0]] == matches[best[1]] {
		return ""
	}
	return best[0]
}

var sidecarKind = regexp.MustCompile(`kind["']?\s*:\s*["']?Sidecar\b`)

// indexObjects gives each object of the active deployers the name and namespace that it has in the mesh.
func (sc *scanner) indexObjects() error {
	sc.objects = map[source.ID][]*object{}
	sc.sidecars = map[string][]*object{}
	sc.telemetries = map[string][]*object{}
	sc.controllers = map[source.ID]bool{}
	sc.workloads = map[string][]*object{}
	for _, d := range sc.active {
		objects := sc.objectsOf(d)
		namespace := sc.inMesh.namespaceOf(objects)
		if given := d.view.options.Namespace; given != unknownNamespace {
			namespace = cmp.Or(given, "default")
		}
		for _, o := range objects {
			if o.id.Kind == "Namespace" {
				o.id.Namespace = ""
			} else if !isLiteral(o.id.Namespace) {
				o.id.Namespace = namespace
			}
			if err := sc.index(o); err != nil {
				return err
			}
		}
		for _, f := range d.Files {
			if f.Err != nil && sc.contains(sc.realPath(f.Name)) {
				sc.unreadable = cmp.Or(sc.unreadable, fmt.Sprintf("%s: %v", f.Name, source.Cause(f.Err)))
			}
		}
	}
	if sc.unreadable != "" {
		sc.warnf("A file was left as it is. %s.", sc.unreadable)
	}
	return nil
}

// indexOtherSources finds the roots in the target that an Application deploys together with workloads from its other sources.
func (sc *scanner) indexOtherSources() {
	sources := map[*result.Ref][]*deployer{}
	for _, d := range filter(sc.deployers, func(d *deployer) bool { return !d.isAssumed() }) {
		sources[d.Controller] = append(sources[d.Controller], d)
	}
	sc.besideWorkloads = map[string][]*deployer{}
	for _, d := range filter(sc.active, sc.hasRootInTarget) {
		for _, other := range sources[d.Controller] {
			for _, doc := range other.Documents {
				if other != d && isWorkload(doc.ID) && !slices.Contains(sc.besideWorkloads[doc.Namespace], d) {
					sc.besideWorkloads[doc.Namespace] = append(sc.besideWorkloads[doc.Namespace], d)
				}
			}
		}
	}
}

func (sc *scanner) index(o *object) error {
	if isSidecar(o.id) || o.document.Invalid && sidecarKind.Match(o.document.Text) {
		if err := sc.identify(o); err != nil {
			return sc.noteUnreadable(o, err)
		}
	}
	if o.id.Kind == "" {
		return nil
	}
	for _, other := range sc.objects[o.id] {
		if err := sc.checkDuplicate(o, other); err != nil {
			return err
		}
	}
	sc.objects[o.id] = append(sc.objects[o.id], o)
	switch {
	case o.sidecar != nil:
		sc.sidecars[o.id.Namespace] = append(sc.sidecars[o.id.Namespace], o)
	case isTelemetry(o.id):
		sc.telemetries[o.id.Namespace] = append(sc.telemetries[o.id.Namespace], o)
	case render.IsController(o.document) && sc.hasRootInTarget(o.deployer):
		sc.controllers[source.ID{Kind: o.id.Kind, Namespace: o.id.Namespace, Name: o.id.Name}] = true
	case isWorkload(o.id):
		sc.workloads[o.id.Namespace] = append(sc.workloads[o.id.Namespace], o)
	}
	return nil
}

// noteUnreadable fails only for a target file. In a directory, the problem excludes its own file.
func (sc *scanner) noteUnreadable(o *object, problem error) error {
	err := fmt.Errorf("%s: %w", o.document.Source, problem)
	if o.path == sc.path {
		return err
	}
	if sc.IsDir && sc.contains(o.path) {
		sc.unreadable = cmp.Or(sc.unreadable, err.Error())
	}
	return nil
}

// checkDuplicate rejects a Sidecar with two sources, and a target with several versions of the mesh.
func (sc *scanner) checkDuplicate(o, other *object) error {
	a, b := other.deployer, o.deployer
	_, isInMesh := sc.inMesh[o.id.Name][o.id.Namespace]
	areAlternatives := a.root.dir != b.root.dir && sc.hasRootInTarget(a) && sc.hasRootInTarget(b) && a.view.environment == ""
	hasTwoFiles := o.path != other.path && sc.contains(o.path) && sc.contains(other.path)
	switch {
	case sc.isEverywhere:
	case isWorkload(o.id) && isInMesh && areAlternatives:
		sc.ambiguity = fmt.Errorf("%s has the manifests of several environments: both %s and %s deploy %s. "+
			"Specify the directory of one, or select it as input", sc.label(), sc.describe(a), sc.describe(b), o.id)
		if !sc.options.Repairs { // they might share the Sidecar to repair
			return sc.ambiguity
		}
	case o.sidecar != nil && hasTwoFiles:
		return fmt.Errorf("%s: %s is also in %s. Remove one of them, or specify the directory of one environment",
			o.document.Source, o.id, other.document.Source.File)
	}
	return nil
}
