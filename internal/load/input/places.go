package input

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
)

// Places turns where things were read into places that annotations can have:
// paths from the repository's root, or from the current directory where there is
// no repository.
type Places struct {
	top    string // directory of the root
	prefix string // of the current directory in it, with slashes
}

// NewPlaces finds the root.
func NewPlaces(ctx context.Context) *Places {
	if repo, err := revision.Open(ctx, "."); err == nil {
		if top, err := repo.Top(); err == nil {
			return &Places{top, repo.Prefix}
		}
	}
	here, err := slashpath.Abs(".")
	if err != nil {
		here = "." // then absolute paths stay as they are
	}
	return &Places{top: here}
}

// inside is a path from the root, of a name relative to the current directory
// or absolute; false if it leads elsewhere.
func (p *Places) inside(name string) (string, bool) {
	inside := path.Join(p.prefix, slashpath.From(name))
	if filepath.IsAbs(name) {
		top, err1 := slashpath.EvalSymlinks(p.top)
		dir, err2 := slashpath.EvalSymlinks(slashpath.Dir(name))
		rel, err3 := slashpath.Rel(top, slashpath.Join(dir, filepath.Base(name)))
		if errors.Join(err1, err2, err3) != nil {
			return "", false
		}
		inside = rel
	}
	return inside, fs.ValidPath(inside) && name != generator.OutputName
}

// InReport returns a place on the disk as rewrite would. p can be nil.
func (p *Places) InReport(at result.Source) result.Source {
	if p == nil || at.File == "" {
		return at
	}
	if name, isInside := p.inside(at.File); isInside {
		at.File = name
	}
	return at
}

// rewrite makes the places of what was read from the disk paths from the root;
// a nil p leaves them as the user named them.
func (p *Places) rewrite(r *load.Result) {
	if p == nil {
		return
	}
	known := map[string]string{"": ""}
	root := func(s *result.Source) {
		to, ok := known[s.File]
		if !ok {
			if to, ok = p.inside(s.File); !ok || s.File == load.Stdin {
				to = s.File
			}
			known[s.File] = to
		}
		s.File = to
	}
	for i := range r.Objects {
		root(&r.Objects[i].Source)
	}
	for i := range r.Unmodelled {
		root(&r.Unmodelled[i].Source)
	}
	for i := range r.Diagnostics {
		root(&r.Diagnostics[i].Source)
		root(&r.Diagnostics[i].Object.Source)
	}
	for i := range r.Passed {
		root(&r.Passed[i].Source)
		root(&r.Passed[i].Object.Source)
	}
	for i := range r.Releases {
		root(&r.Releases[i].Object.Source)
		root(&r.Releases[i].Gap.Object.Source)
		for j := range r.Releases[i].ValuesFiles {
			root(&r.Releases[i].ValuesFiles[j])
		}
	}
	for i := range r.Gaps {
		root(&r.Gaps[i].Object.Source)
	}
	if r.Rendering == nil {
		return
	}
	r.Rendering.Relocate = root
	for i := range r.Rendering.Unanalyzed {
		root(&r.Rendering.Unanalyzed[i].Object.Source)
	}
	for i := range r.Rendering.Legacy {
		root(&r.Rendering.Legacy[i].Object.Source)
	}
	for i := range r.Rendering.Removed {
		root(&r.Rendering.Removed[i].Source)
	}
	for _, definitions := range r.Rendering.Definitions {
		for i := range definitions {
			root(&definitions[i].Source)
		}
	}
}

// Annotated is the place that an annotation gets: none in what is no file of the
// repository, and of what is gone the line only if the head still has the file.
func (p *Places) Annotated(s result.Source, gone bool, head *Mesh) result.Source {
	if s.File == load.Stdin || s.File == generator.OutputName || filepath.IsAbs(s.File) || strings.HasPrefix(s.File, "../") {
		return result.Source{}
	}
	if gone && s.File != "" && !p.has(head, s.File) {
		s.Line = 0
	}
	return s
}

func (p *Places) has(head *Mesh, file string) bool {
	if head != nil {
		if tree, ok := head.tree.(*revision.Tree); ok {
			_, err := fs.Stat(tree, file)
			return err == nil
		}
	}
	_, err := os.Stat(slashpath.Join(p.top, file))
	return err == nil
}

// In is At for what was read of a mesh: beside a revision, its places are those from the root.
func (p *Places) In(m *Mesh, s result.Source) result.Source {
	if m.tree != nil && s.File != generator.OutputName {
		return s
	}
	return p.At(s)
}

// At is the place, as an annotation can have it, of what was read from the disk; zero:
// it lies outside of the root, or in no file.
func (p *Places) At(s result.Source) result.Source {
	inside, ok := p.inside(s.File)
	if s.File == "" || s.File == load.Stdin || !ok {
		return result.Source{}
	}
	return result.Source{File: inside, Line: s.Line}
}
