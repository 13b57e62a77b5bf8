package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// dropStalePaths removes the manifest paths and local charts that both sides lack, because no change can affect them.
// An environment that has no other paths keeps them, and is marked instead.
func (c *comparison) dropStalePaths() {
	if c.hasGenerator || c.Base.tree == nil && c.Base.checkout == "" {
		return
	}
	for _, v := range []*Version{&c.Head, &c.Base} {
		isStale := func(name string) bool { return c.lacks(&c.Base, v.Name, name) && c.lacks(&c.Head, v.Name, name) }
		v.dropStale(isStale)
		for _, environment := range v.environments {
			environment.dropStale(isStale)
		}
	}
}

func (f *File) dropStale(isStale func(name string) bool) {
	hasStaleChart := func(r render.DeclaredRelease) bool {
		return r.Repository == "" && strings.HasPrefix(r.Chart, ".") && isStale(r.Chart)
	}
	paths := slices.Concat(f.values["filename"], f.values["kustomize"])
	for _, name := range paths {
		if isStale(name) {
			f.stale = append(f.stale, stalePath{name, result.Source{File: f.Name, Line: f.lines[name]}})
		}
	}
	for _, r := range f.Releases {
		if hasStaleChart(r) {
			f.stale = append(f.stale, stalePath{r.Chart, r.Source})
		}
	}
	f.isStale = f.isEnvironment && len(f.stale) > 0 && len(f.stale) == len(paths)+len(f.Releases)
	if f.isStale || len(f.stale) == 0 {
		return
	}
	f.Releases = slices.DeleteFunc(slices.Clone(f.Releases), hasStaleChart)
	for _, key := range []string{"filename", "kustomize"} {
		if f.values[key] != nil {
			f.values[key] = slices.DeleteFunc(f.values[key], isStale)
		}
	}
}

// stalePath is a path as the settings have it, with its line.
type stalePath struct {
	name string
	at   result.Source
}

func (p stalePath) String() string {
	return fmt.Sprintf("%s lists %s, which does not exist", p.at, p.name)
}

// lacks reports whether a side shows that a path of a settings file does not exist.
// It does not show that for a path in a submodule, or for one that Git ignores and a job might generate.
func (c *comparison) lacks(v *Version, settingsFile, written string) bool {
	tree, name := os.DirFS(slashpath.Dir(v.Name)), path.Clean(written)
	if v.tree != nil {
		tree = v.tree
		name = c.places.At(result.Source{File: slashpath.Join(slashpath.Dir(settingsFile), written)}).File
	}
	if committed, isRevision := tree.(*revision.Tree); isRevision {
		contains := func(submodule string) bool { return strings.HasPrefix(name, submodule+"/") }
		if slices.ContainsFunc(committed.Submodules(), contains) {
			return false
		}
	}
	_, err := fs.Stat(tree, name)
	isOutsideTree := !fs.ValidPath(name) || path.IsAbs(written) || strings.Contains(written, "://")
	if !errors.Is(err, fs.ErrNotExist) || isOutsideTree {
		return false
	}
	matches, err := doublestar.Glob(tree, name) // reading reports "**" and braces, which must not pass for a deleted path
	return err == nil && len(matches) == 0 && !gitignore.Matches(tree, name+"/")
}

// warnOfStalePaths must run after an environment is selected.
func (c *comparison) warnOfStalePaths() {
	for _, stale := range c.Head.stale {
		c.warn(stale.at.File, "The path "+stale.name+" does not exist before or after the change. Remove it from the settings, or correct it.")
		c.Warnings[len(c.Warnings)-1].Source.Line = stale.at.Line
	}
}
