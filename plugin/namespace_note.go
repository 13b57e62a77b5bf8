package plugin

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// selectsWithNamespace reports whether -n selects the proxies that the user asks about.
func (f *inputFlags) selectsWithNamespace() bool {
	hasSubject := f.flags.NArg() > 0 || f.flags.Changed("host")
	return f.cmd.Name() == "scope" || hasSubject && slices.Contains([]string{"explain", "verify"}, f.cmd.Name())
}

// noteMovedManifests reports that -n, which selects a proxy, also moves manifests to it. That can hide a wrong exportTo.
// It prints nothing if -n is the only namespace in the input, because the flag is then meant to place the manifests.
func (f *inputFlags) noteMovedManifests(g *global, read *load.Result) (isPrinted bool) {
	var moved *load.Object
	hasOtherNamespaces := f.on != ""
	for i := range read.Objects {
		o := &read.Objects[i]
		switch meta, hasMeta := o.Obj.(metav1.Object); {
		case !hasMeta || meta.GetNamespace() == "":
		case !o.NoNamespace || meta.GetNamespace() != g.namespace() || o.ManagedBy != nil:
			hasOtherNamespaces = true
		case moved == nil:
			moved = o
		}
	}
	if moved == nil || !hasOtherNamespaces {
		return false
	}
	g.notef("note: -n also puts the manifests that have no namespace in %[1]s, such as %[2]s. That can change who receives them. "+
		"To only select a workload, omit -n and write %[1]s/NAME.", g.namespace(), moved.Source)
	return true
}
