// Package delivery writes verified changes into a repository, where the selected environment deploys them.
//
// A deployer is a Flux Kustomization, an Argo CD Application, a release, or a top-level kustomization or directory.
// Its root is the directory that it builds. A file is shared if several deployers read it.
//
// Open finds the deployers. Prepare places each change, renders every environment with the staged files, and keeps a change
// only if the renderings differ in exactly that change. Write then replaces the files.
// Patch does the same for the repairs of a failed check, in all environments together, and returns a unified diff.
//
// A scanner builds the inventory, which records what the repository deploys and knows nothing about changes.
// A placer reads the inventory, and decides where a change may go. A stage edits the files in memory, and checks the result.
package delivery

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Target is the file or directory that limits all writes.
type Target struct {
	Name  string
	IsDir bool
	// Pool keeps what was rendered. If the input is rendered with it, no unchanged root is built twice.
	Pool *sandbox.Pool

	path         string // see source.RealPath
	file         *file  // nil for a directory
	isEverywhere bool
}

// NewTarget reads a file now, so that Write notices any later edit of it. The target need not exist.
// The name of a new directory ends with a slash.
func NewTarget(name string) (*Target, error) {
	info, err := os.Stat(name)
	exists := err == nil
	t := &Target{Name: name, Pool: &sandbox.Pool{}, path: source.RealPath(name)}
	t.IsDir = exists && info.IsDir() || !exists && os.IsPathSeparator(name[len(name)-1])
	if t.IsDir {
		return t, nil
	}
	t.file = readFile(name, t.path)
	return t, t.file.validateSidecars()
}

// Everywhere returns a target that contains all manifests of the input. Use it to name places, and not to write.
func Everywhere() *Target {
	return &Target{Name: "the input", IsDir: true, Pool: &sandbox.Pool{}, isEverywhere: true}
}

// Dir returns the path from which to search for the settings file.
func (t *Target) Dir() string {
	switch {
	case t.isEverywhere:
		return "."
	case isDirectory(t.Name):
		return t.Name
	}
	return slashpath.Dir(slashpath.Clean(t.Name))
}

// Label names a path inside a sentence, where bare dots would look like punctuation.
func Label(name string) string {
	switch clean := slashpath.Clean(name); {
	case clean == ".":
		return "the current directory"
	case filepath.Base(clean) == "..":
		return clean + "/"
	}
	return name
}

func (t *Target) label() string { return Label(t.Name) }

func (t *Target) labelOf(dir string) string { return Label(t.nameOf(dir)) }

func (t *Target) contains(name string) bool { return t.isEverywhere || source.Contains(t.path, name) }

// nameOf returns the name of a path for the user.
func (t *Target) nameOf(name string) string {
	if name == t.path {
		return slashpath.Clean(t.Name)
	}
	if !t.isEverywhere && t.contains(name) {
		return slashpath.Join(t.Name, strings.TrimPrefix(name, t.path))
	}
	if relative, err := slashpath.Rel(source.RealPath("."), name); err == nil {
		return relative
	}
	return name
}

// Environment is an entry of the settings file.
type Environment struct {
	Name    string
	Options render.Options
}

// Options describe the mesh and the ways in which the repository is rendered.
type Options struct {
	// Mesh is the mesh that the changes were verified against. It can come from a cluster.
	Mesh *snapshot.Snapshot
	// Input has the paths of the input's manifests, if it has any. Its settings also apply to the rest of the repository.
	Input render.Options
	// InManifests are the Sidecars that the input read from manifests.
	InManifests map[snapshot.Key]bool
	// Invalid are the documents of the selected environment that could not be read. Their deployers get no edit.
	Invalid []result.Diagnostic

	Environments []Environment
	Selected     string   // the name of an environment; can be empty
	Exclude      []string // the paths that belong to no environment

	// Extent is how much of the repository is searched for other deployers.
	Extent Extent
	// Changed has the files of the change that a patch completes, and Causes those that make its requests fail.
	// The paths start at the root of the repository. Both can be empty.
	Changed, Causes []string
	// DefaultExportTo is the mesh's defaultServiceExportTo.
	DefaultExportTo []string

	// Repairs reports that the changes only add hosts. A repair never copies a Sidecar that has a source.
	Repairs bool
}

// Extent is a part of a repository.
type Extent int

// The extents.
const (
	WholeRepository Extent = iota
	OtherReaders           // of the input's files, which is enough to check a repair
	OnlyInput              // enough to name places
)

// Repository is the state of the files before the changes.
type Repository struct {
	*Target
	// Warnings describe the files that could not be used.
	Warnings []string

	inventory *inventory
	placer    *placer
}

// Open renders the repository. It fails if the target belongs to several environments, or defines a Sidecar twice.
func (t *Target) Open(ctx context.Context, o Options) (*Repository, error) {
	sc := &scanner{inventory: &inventory{
		workTree: newWorkTree(t), options: o, readers: map[string][]*deployer{}, inMesh: workloadsOf(o.Mesh),
	}}
	err := sc.scan(ctx)
	if err != nil {
		t.Close()
		return nil, err
	}
	pl := &placer{inventory: sc.inventory, rankings: map[string][]*candidate{}}
	return &Repository{Target: t, Warnings: sc.warnings, inventory: sc.inventory, placer: pl}, nil
}

// Close stops the rendering processes.
func (t *Target) Close() { t.Pool.Close() }
