package delivery

import (
	"os"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// workTree reads and renders the files around a target, and names them for the user.
type workTree struct {
	*Target
	files     map[string]*file
	realPaths map[string]string
	local     render.LocalFiles
}

func newWorkTree(t *Target) *workTree {
	w := &workTree{Target: t, files: map[string]*file{}, realPaths: map[string]string{}}
	if t.file != nil {
		w.files[t.path] = t.file
	}
	return w
}

func (w *workTree) realPath(name string) string {
	if _, isKnown := w.realPaths[name]; !isKnown {
		w.realPaths[name] = source.RealPath(name)
	}
	return w.realPaths[name]
}

func (w *workTree) fileAt(name string) *file {
	if w.files[name] == nil {
		w.files[name] = readFile(w.nameOf(name), name)
	}
	return w.files[name]
}

// kustomizationOf returns the kustomization of a directory if the deployer builds it, or nil.
func (w *workTree) kustomizationOf(d *deployer, dir string) *file {
	if dir == "" {
		return nil
	}
	name := kustomize.File(source.Open(nil, dir))
	if name.IsZero() || !d.reads[w.realPath(name.Key())] {
		return nil
	}
	return w.fileAt(w.realPath(name.Key()))
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func isRegularFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}
