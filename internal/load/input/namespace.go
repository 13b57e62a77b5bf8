package input

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// UsesNamespace reports whether -n describes the input that Read loaded, as it does for kubectl apply and helm install.
// If not, the flag can only be meant as a filter.
func (s *Sides) UsesNamespace() bool {
	return s.usesNamespace || slices.ContainsFunc(s.Delete, func(name string) bool { return strings.Count(name, "/") == 1 })
}

// watchNamespace sets usesNamespace while files are loaded, before placeholders add other namespaces.
func (s *Sides) watchNamespace() (stop func()) {
	loaded := s.Loaded
	s.Loaded = func(files *load.Result) {
		s.usesNamespace = s.usesNamespace || s.Namespace != "" && belongsTo(files, s.Namespace)
		loaded(files)
	}
	return func() { s.Loaded = loaded }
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
