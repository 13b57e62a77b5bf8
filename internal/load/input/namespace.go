package input

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// watchNamespace sets Pair.UsesNamespace and Pair.GuessesNamespace while files are loaded, before placeholders add other namespaces.
func (c *comparison) watchNamespace() {
	c.found.UsesNamespace = slices.ContainsFunc(c.Delete, func(name string) bool { return strings.Count(name, "/") == 1 })
	loaded := c.Loaded
	c.Loaded = func(files *load.Result) {
		c.found.UsesNamespace = c.found.UsesNamespace || c.Namespace != "" && belongsTo(files, c.Namespace)
		c.found.GuessesNamespace = c.found.GuessesNamespace || c.Namespace == "" && placeholder.GuessesNamespace(files)
		loaded(files)
	}
}

// belongsTo reports whether a manifest or Helm chart might have received the namespace as a default, or all manifests are in it.
func belongsTo(files *load.Result, namespace string) bool {
	var inside, outside bool
	for _, o := range files.Objects {
		switch m, ok := o.Obj.(metav1.Object); {
		case !ok || m.GetNamespace() == "":
		case m.GetNamespace() != namespace:
			outside = true
		case o.NoNamespace:
			return true
		default:
			inside = true
		}
	}
	installed := func(r release.Release) bool { return r.Rendered && (r.Namespace == "" || r.Namespace == namespace) }
	return inside && !outside || slices.ContainsFunc(files.Releases, installed)
}
