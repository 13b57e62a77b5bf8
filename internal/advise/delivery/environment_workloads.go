package delivery

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Workloads are the long-lived workloads of an environment, as "namespace/name".
type Workloads struct {
	// names has the result of IsCertain. It includes each unrendered release, because one of its workloads often has that name.
	names  map[string]bool
	hidden sets.Set[hiddenWorkloads]
}

// hiddenWorkloads is a source whose workloads have unknown names. Its namespace is empty if that is unknown too.
type hiddenWorkloads struct{ namespace, source string }

// Workloads returns the workloads of each environment.
func (e Environments) Workloads() map[string]*Workloads {
	byEnvironment := map[string]*Workloads{}
	for _, v := range filter(e.inventory.views, func(v *view) bool { return v.environment != "" }) {
		w := &Workloads{names: map[string]bool{}, hidden: sets.New[hiddenWorkloads]()}
		for _, d := range filter(v.deployers, isSelected) {
			w.add(d, e.inventory.objectsOf(d))
		}
		byEnvironment[v.environment] = w
	}
	return byEnvironment
}

func (w *Workloads) add(d *deployer, objects []*object) {
	if d.Failure != "" {
		w.hidden.Insert(hiddenWorkloads{source: d.root.dir})
	}
	for i := range d.Unrendered {
		r := &d.Unrendered[i]
		for _, namespace := range r.Namespaces() {
			w.hide(namespace, r.Name+" "+r.Chart)
		}
		if name := r.Namespace + "/" + r.Name; !w.names[name] {
			w.names[name] = false
		}
	}
	for _, o := range objects {
		isTransient := o.id.Kind == "Job" || o.id.Kind == "Pod"
		switch {
		case !isWorkload(o.id), isTransient:
		case isKnownName(o.id.Namespace) && isKnownName(o.id.Name):
			w.names[o.id.Namespace+"/"+o.id.Name] = isListed(o.id.Kind)
		default:
			w.hide(o.id.Namespace, o.id.Name)
		}
	}
}

// isListed reports a kind that every snapshot has under its own name, even without pods.
func isListed(kind string) bool {
	return kind == "Deployment" || kind == "StatefulSet" || kind == "DaemonSet"
}

func isKnownName(name string) bool { return isLiteral(name) && !snapshot.HasVariable(name) }

func (w *Workloads) hide(namespace, source string) {
	if !isKnownName(namespace) {
		namespace = ""
	}
	w.hidden.Insert(hiddenWorkloads{namespace, source})
}

// IsEmpty reports an environment without any workload or release.
func (w *Workloads) IsEmpty() bool { return len(w.names)+len(w.hidden) == 0 }

// IsCertain reports whether a cluster of the environment must show a workload.
func (w *Workloads) IsCertain(name string) bool { return w.names[name] }

// NotIn returns the workloads that another environment lacks, in order. It omits those that a source might deploy
// which is unrendered only there.
func (w *Workloads) NotIn(other *Workloads) []string {
	unknown := sets.New[string]()
	for h := range other.hidden.Difference(w.hidden) {
		unknown.Insert(h.namespace)
	}
	return filter(slices.Sorted(maps.Keys(w.names)), func(name string) bool {
		namespace, _, _ := strings.Cut(name, "/")
		_, isShared := other.names[name]
		return !isShared && !unknown.HasAny(namespace, "")
	})
}
