package render

import (
	"bytes"
	"slices"
	"strings"
	"sync"

	"github.com/fluxcd/pkg/sourceignore"
	"github.com/fluxcd/pkg/sourceignore/gitignore"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// asFluxArtifact hides the files that Flux leaves out of a source: those that match .sourceignore files or spec.ignore.
// Flux's default patterns apply only if there are no others.
func asFluxArtifact(root source.Path, fromSpec string) source.Path {
	var byDir sync.Map
	defaults := sourceignore.NewDefaultMatcher(nil, nil)
	last := sourceignore.ReadPatterns(strings.NewReader(fromSpec), nil)
	return root.Hiding("the Flux source ignores the file", func(key string) bool {
		if !root.Contains(root.At(key)) {
			return false
		}
		elements := strings.Split(root.At(key).From(root), "/")
		var patterns []gitignore.Pattern
		for i := range elements {
			dir := strings.Join(elements[:i], "/")
			own, known := byDir.Load(dir)
			if !known {
				text, _ := root.Join(dir).Join(sourceignore.IgnoreFile).Read() // usually missing
				own = sourceignore.ReadPatterns(bytes.NewReader(text), elements[:i])
				byDir.Store(dir, own)
			}
			patterns = append(patterns, own.([]gitignore.Pattern)...)
		}
		if patterns = append(patterns, last...); len(patterns) == 0 {
			return defaults.Match(elements, false)
		}
		return sourceignore.NewMatcher(slices.Concat(sourceignore.VCSPatterns(nil), patterns)).Match(elements, false)
	})
}

// publishedDirectory finds the root of an artifact that is built from a subdirectory of the repository.
// It is the outermost directory above the controller's own file that contains the path.
func (s *step) publishedDirectory(name string) (root source.Path) {
	top := s.entry.path.Root()
	for dir := s.entry.path; dir != top && top.Contains(dir); dir = dir.Dir() {
		if target := dir.Join(name); target != dir && dir.Contains(target) && target.IsDir() {
			root = dir
		}
	}
	if !root.IsZero() {
		s.sourceAssumptions = append(s.sourceAssumptions,
			"mesh-audit assumes that Flux's artifacts are published from the directory "+root.String())
	}
	return root
}
