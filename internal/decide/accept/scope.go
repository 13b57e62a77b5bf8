package accept

import (
	"cmp"
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// Scope identifies the mesh that a check is about.
type Scope struct {
	Environment string // empty if none is selected
	// Inputs are the compared manifests and values files, from the repository's root. They identify a mesh without an environment.
	Inputs []string
	// HasSiblings reports that the repository has other environments.
	HasSiblings bool
	// BaseDir has the accepted changes of the base, if the sides are separate checkouts.
	BaseDir string
	// UsesSettings reports that the conditions come from the settings. No file raises the ceiling of a flag.
	UsesSettings bool
}

// ScopeOf returns the scope of an environment's check.
func ScopeOf(ctx context.Context, e *settings.Environment) Scope {
	scope := Scope{Environment: e.Name, HasSiblings: e.HasSiblings, BaseDir: e.BaseAcceptedDir}
	scope.UsesSettings = e.ConditionSource.HasFile
	places := input.NewPlaces(ctx)
	for _, name := range slices.Concat(e.Sides.Filenames, e.Sides.AllKustomizations(), e.Sides.Rendering.Values) {
		if inside := places.At(result.Source{File: name}).File; inside != "" {
			scope.Inputs = append(scope.Inputs, inside)
		}
	}
	return scope
}

// PathsOf converts the file names of a comparison. With a Git revision, a checkout or annotations, they already start at the root.
func PathsOf(ctx context.Context, sides *input.Sides) Paths {
	if base, head := sides.Revisions(); base != "" || head != "" || sides.Places != nil || sides.Rendering.HeadIsCheckout {
		return filepath.ToSlash
	}
	places := input.NewPlaces(ctx)
	return func(file string) string {
		return cmp.Or(places.At(result.Source{File: file}).File, filepath.ToSlash(file))
	}
}

// Limit makes a new file apply to this scope only.
func (s Scope) Limit(f *File) {
	if s.Environment != "" {
		f.Environments = []Name{{Text: s.Environment}}
		return
	}
	for _, name := range s.Inputs {
		f.Inputs = append(f.Inputs, Name{Text: name})
	}
}

// includes reports whether a file applies. One that names neither environments nor inputs applies everywhere.
func (s Scope) includes(f *File) bool {
	contains := func(dir, name string) bool { return dir == "." || strings.HasPrefix(name+"/", dir+"/") }
	for _, want := range f.Inputs {
		if !slices.ContainsFunc(s.Inputs, func(name string) bool { return contains(want.Text, name) || contains(name, want.Text) }) {
			return false
		}
	}
	return len(f.Environments) == 0 || slices.ContainsFunc(f.Environments, func(n Name) bool { return n.Text == s.Environment })
}

// Merge joins the new files that differ only in their environment and edits, and drops the empty ones.
func Merge(files []*File) (merged []*File) {
	for _, f := range files {
		i := slices.IndexFunc(merged, func(m *File) bool {
			other := *m
			other.Environments = f.Environments
			other.Edits = f.Edits
			return reflect.DeepEqual(&other, f)
		})
		if i >= 0 {
			merged[i].Environments = append(merged[i].Environments, f.Environments...)
			merged[i].Edits = without(append(merged[i].Edits, f.Edits...), nil)
		} else if !f.Empty() {
			merged = append(merged, f)
		}
	}
	return merged
}
