package revision

import (
	"os"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// submodule returns the files of a submodule at the commit that the tree records.
// It returns nil unless the working tree has a clone of the submodule with that commit.
func (t *Tree) submodule(name, commit string) *Tree {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, tried := t.submodules[name]; tried {
		return known
	}
	if t.submodules == nil {
		t.submodules = map[string]*Tree{}
	}
	t.submodules[name] = nil
	top, err := t.repo.Top()
	if err != nil {
		return nil
	}
	dir := slashpath.Join(top, name)
	if _, err := os.Lstat(slashpath.Join(dir, ".git")); err == nil {
		t.submodules[name], _ = (&Repo{dir: dir, top: dir}).Tree(t.ctx, commit) // nil if the clone lacks the commit
	}
	return t.submodules[name]
}
