// Package delivery writes verified changes into a repository, where the selected environment deploys them.
//
// A deployer is a Flux Kustomization, an Argo CD Application, a release, or a top-level kustomization or directory.
// Its root is the directory that it builds. A file is shared if several deployers read it.
//
// Open finds the deployers. Prepare places each change, renders every environment with the staged files, and keeps a change
// only if the renderings differ in exactly that change. Write then replaces the files.
package delivery

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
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
	return filepath.Dir(filepath.Clean(t.Name))
}

// Label names a path inside a sentence, where bare dots would look like punctuation.
func Label(name string) string {
	switch clean := filepath.Clean(name); {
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
		return filepath.Clean(t.Name)
	}
	if !t.isEverywhere && t.contains(name) {
		return filepath.Join(t.Name, strings.TrimPrefix(name, t.path))
	}
	if relative, err := filepath.Rel(source.RealPath("."), name); err == nil {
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

	Environments []Environment
	Selected     string   // the name of an environment; can be empty
	Exclude      []string // the paths that belong to no environment

	// Repairs reports that the changes only add hosts. A repair never copies a Sidecar that has a source.
	Repairs bool
}

// Repository is the state of the files before the changes.
type Repository struct {
	*Target
	options Options
	// Warnings describe the files that could not be used.
	Warnings []string

	views     []*view
	input     *view                  // the environment or manifests that the mesh was read from; can be nil
	selected  *view                  // has the active deployers; nil if only the target shows them
	deployers []*deployer            // each counts once, although several views can have it
	readers   map[string][]*deployer // by input
	active    []*deployer            // of the selected environment, and with files in the target
	general   *deployer              // takes every namespace; can be nil

	objects         map[source.ID][]*object // of the active deployers
	sidecars        map[string][]*object    // by namespace
	workloads       map[string][]*object    // by namespace
	besideWorkloads map[string][]*deployer  // by namespace; see indexOtherSources
	supplied        map[string]bool         // see namespaceOfTargetFile
	controllers     map[source.ID]bool      // without their API group
	ambiguity       error                   // set if a repair found several environments
	unreadable      string                  // a problem with a file that might define any Sidecar

	inMesh    meshWorkloads
	files     map[string]*file
	realPaths map[string]string
}

// Open renders the repository. It fails if the target belongs to several environments, or defines a Sidecar twice.
func (t *Target) Open(ctx context.Context, o Options) (*Repository, error) {
	r := &Repository{
		Target: t, options: o, readers: map[string][]*deployer{}, inMesh: workloadsOf(o.Mesh),
		files: map[string]*file{}, realPaths: map[string]string{},
	}
	if t.file != nil {
		r.files[t.path] = t.file
	}
	err := r.findDeployers(ctx)
	if err == nil {
		err = r.indexObjects()
	}
	if err == nil {
		err = r.checkInput()
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	r.indexOtherSources()
	r.findGeneralDeployer()
	return r, nil
}

// Close stops the rendering processes.
func (t *Target) Close() { t.Pool.Close() }

func (r *Repository) realPath(name string) string {
	if _, isKnown := r.realPaths[name]; !isKnown {
		r.realPaths[name] = source.RealPath(name)
	}
	return r.realPaths[name]
}

func (r *Repository) fileAt(name string) *file {
	if r.files[name] == nil {
		r.files[name] = readFile(r.nameOf(name), name)
	}
	return r.files[name]
}

// top returns the Git work tree. Without one, it returns the current directory if that contains the target.
func (r *Repository) top() source.Path {
	dir := r.path
	if r.isEverywhere {
		dir = r.realPath(slices.Concat(r.options.Input.Filenames, r.options.Input.Kustomizations, []string{"."})[0])
	}
	for !isDirectory(dir) {
		dir = path.Dir(dir)
	}
	return source.Open(nil, dir).Root()
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

func isRegularFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

func (r *Repository) warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}
