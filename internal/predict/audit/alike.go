package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Alike lists hosts that may be meant by one that the mesh does not have.
func Alike(m *Mesh, host string) []string {
	var out []string
	for _, view := range m.Views {
		for _, name := range alike(view, "", host) {
			if !slices.Contains(out, name) {
				out = append(out, name)
			}
		}
	}
	return out
}

// alike lists hosts that have the same first name, those of the proxy's namespace
// first.
func alike(view *mesh.View, namespace, host string) []string {
	first, _, _ := strings.Cut(host, ".")
	var found []*mesh.Service
	for _, s := range view.Services {
		if name, _, _ := strings.Cut(s.Host, "."); name == first {
			found = append(found, s)
		}
	}
	far := func(s *mesh.Service) int {
		if s.Namespace == namespace {
			return 0
		}
		return 1
	}
	slices.SortFunc(found, func(x, y *mesh.Service) int { return cmp.Or(far(x)-far(y), cmp.Compare(x.Host, y.Host)) })
	var out []string
	for _, s := range found {
		if !slices.Contains(out, s.Host) {
			out = append(out, s.Host)
		}
	}
	return out
}
