package render

import (
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Coverage has the source.Path.Key of each path that some environments read, and of the directories above it.
type Coverage map[string]bool

// Add includes what an input reads. s can be nil.
func (c Coverage) Add(s *Summary) {
	if s == nil {
		return
	}
	for key, isRoot := range s.entries {
		if isRoot {
			markWithParents(c, key)
		}
	}
	for key, how := range s.referenced {
		if how&read != 0 || how&compared != 0 && isTemplateName(path.Base(key)) {
			markWithParents(c, key)
		}
	}
}

// Includes reports whether an environment reads a path on disk, or anything below it.
func (c Coverage) Includes(name string) bool { return c[source.Open(nil, name).Key()] }

// widen returns the largest directory around a path in which nothing is covered, or the path itself.
func (c Coverage) widen(at source.Path) string {
	for top := topLevelPath(at); at != at.Root() && at != top && !c[at.Dir().Key()]; {
		at = at.Dir()
	}
	return at.String()
}

// Outside is like Unassigned, for other environments than the survey's own.
func (s *Survey) Outside(covered Coverage) (names []string) {
	for _, at := range s.paths {
		if !covered[at.Key()] {
			names = append(names, covered.widen(at))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// strayManifests returns the routes and policies beside a kustomization or a chart's templates that nothing reads.
// Someone might apply them with kubectl.
func (r *run) strayManifests() (files []source.Path) {
	for _, file := range r.ignored {
		files = append(files, file.path)
	}
	for _, e := range r.entries {
		if e.besideKustomization && !r.out.Summary.entries[e.key] && r.isBuilt(e.path.Dir()) {
			files = append(files, e.path)
		}
	}
	return slices.DeleteFunc(files, func(file source.Path) bool {
		if isSamplePath(file) || r.out.Summary.referenced[file.Key()]&read != 0 {
			return true
		}
		text, _ := file.Read() // an unreadable file shows no route
		return !isTrafficManifest.Match(text)
	})
}

// isBuilt is false for a kustomization that nothing uses, such as an optional component. Its files are unread even if it lists them.
func (r *run) isBuilt(dir source.Path) bool {
	return r.out.Summary.referenced[kustomize.File(dir).Key()]&read != 0
}

// IsSample reports whether a path in a Git repository is under a directory of examples or tests.
func IsSample(at source.Path) bool { return (at.InTree() || at.InGit()) && isSamplePath(at) }

func isSamplePath(at source.Path) bool { return isTestPath(at) || isBelowAny(at, sampleDirectories) }
