package accept

import (
	"reflect"
	"slices"
	"strings"
)

// Scope identifies the mesh that a check is about.
type Scope struct {
	Environment string // empty if none is selected
	// Inputs are the compared manifests and values files, from the repository's root. They identify a mesh without an environment.
	Inputs []string
	// HasSiblings reports that the repository has other environments.
	HasSiblings bool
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

// Merge joins the new files that differ only in their environment, and drops the empty ones.
func Merge(files []*File) (merged []*File) {
	for _, f := range files {
		i := slices.IndexFunc(merged, func(m *File) bool {
			other := *m
			other.Environments = f.Environments
			return reflect.DeepEqual(&other, f)
		})
		if i >= 0 {
			merged[i].Environments = append(merged[i].Environments, f.Environments...)
		} else if !f.Empty() {
			merged = append(merged, f)
		}
	}
	return merged
}
