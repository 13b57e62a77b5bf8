package settings

import (
	"path/filepath"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// Live is the value of --on, --base or --head for the cluster.
const Live = "live"

// Sources says what a command reads. Loading, the header of a report and suggested commands all use it.
type Sources struct {
	Environment string   // empty if none is selected
	Unchecked   []string // the other environments
	Manifests   []string // the paths of -f and -k, which can include a snapshot
	Generated   bool     // --render prints manifests
	Releases    bool     // the environment consists of Helm releases
	Demo        string
	On          string // the mesh that the manifests are overlaid on
	Base, Head  string // the versions of a comparison
	Cluster     bool   // a mesh is read from the cluster
	Remotes     []string
	Traffic     []TrafficFile // of the setting
	// Simulated has --set-mesh and --set-env of the command line. The same keys in the settings describe the real mesh.
	Simulated []string
}

// HasManifests reports whether the input includes files, Helm releases or the output of --render.
func (s *Sources) HasManifests() bool { return len(s.Manifests) > 0 || s.Generated || s.Releases }

// ReadsStdin reports whether the input includes standard input, which another command cannot read again.
func (s *Sources) ReadsStdin() bool {
	return s.On == load.Stdin || slices.Contains(s.Manifests, load.Stdin)
}

// hasOwnManifests is false for a snapshot, which is a complete mesh.
func (s *Sources) hasOwnManifests() bool {
	isSnapshot := func(name string) bool { return filepath.Ext(name) == ".snap" }
	return s.HasManifests() && !slices.ContainsFunc(s.Manifests, isSnapshot)
}

// HasOnlyManifests reports manifests that are not overlaid on a cluster or snapshot.
func (s *Sources) HasOnlyManifests() bool { return s.hasOwnManifests() && s.On == "" }

func sourcesOf(environment string, sides *input.Sides) Sources {
	s := Sources{
		Environment: environment, Manifests: slices.Concat(sides.Filenames, sides.AllKustomizations()),
		Generated: sides.Rendering.Generator.Command != "", Demo: sides.Demo, On: sides.On, Base: sides.Base, Head: sides.Head,
		Releases: sides.Rendering.OnlyReleases, Simulated: input.SimulatedFlags(sides.Istiod.MeshSettings, sides.Istiod.Env),
	}
	s.Cluster = s.On == Live || s.On == "" && s.Demo == "" && !s.HasManifests()
	for _, remote := range slices.Concat(sides.Remotes, sides.BaseRemotes, sides.HeadRemotes) {
		if !slices.Contains(s.Remotes, remote.Name) {
			s.Remotes = append(s.Remotes, remote.Name)
		}
	}
	return s
}

func (f File) otherEnvironments(selected string, hasGenerator bool) []string {
	if selected == "" {
		return nil
	}
	return slices.DeleteFunc(f.WithInput(hasGenerator), func(name string) bool { return name == selected })
}

// Resolved is the input of a command that reads one mesh.
type Resolved struct {
	Sources Sources
	Options input.Options
	// File has the settings of the selected environment, including those that do not describe the input.
	File File
}

// Resolve completes a command line with the settings. Every error is an *InvalidError.
func Resolve(r Request) (*Resolved, error) {
	resolved, err := r.resolve()
	if err != nil {
		return nil, &InvalidError{err}
	}
	return resolved, nil
}

func (r *Request) resolve() (*Resolved, error) {
	if r.NoFile {
		return &Resolved{Sources: sourcesOf("", &r.Sides), Options: r.Sides.Options}, nil
	}
	top, err := Load(r.File)
	if err != nil {
		return nil, err
	}
	name := r.Environment
	if !r.namesInput() {
		name = top.DefaultEnvironment()
	}
	file, err := top.Select(name)
	if err != nil {
		return nil, err
	}
	if r.hasGenerator() {
		file = file.ForGenerator()
	}
	typed := sourcesOf(name, &r.Sides)
	err = r.applyInput(file, name)
	if err != nil {
		return nil, err
	}
	sources := sourcesOf(name, &r.Sides)
	sources.Simulated = typed.Simulated
	sources.Unchecked = top.otherEnvironments(name, r.hasGenerator())
	if !r.NoSavedTraffic {
		sources.Traffic = file.TrafficFiles()
	}
	return &Resolved{Sources: sources, Options: r.Sides.Options, File: file}, nil
}

// manifestKeys apply only to manifests, and not to a cluster or a snapshot.
var manifestKeys = []string{"on", "remote", NamespaceKey}

// applyInput sets the input options that are not on the command line.
func (r *Request) applyInput(file File, environment string) error {
	sides := &r.Sides
	sides.Rendering.PathsFromSettings = !r.namesPaths()
	flags, err := r.apply(file, PathKeys, r.Typed)
	if err != nil {
		return err
	}
	r.noteApplied(file, flags)
	sides.Rendering.OnlyReleases = file.hasOnlyReleases()
	paths := sourcesOf(environment, sides)
	if environment != "" && !paths.HasManifests() {
		return file.NoFilesError(environment)
	}
	keys := slices.DeleteFunc(slices.Clone(Keys), func(key string) bool {
		isUnused := key == "fail-on" || slices.Contains(manifestKeys, key) && !paths.hasOwnManifests()
		return isUnused || r.Typed[key] || !r.Accepts(key)
	})
	fields := r.fields()
	// A comparison combines these keys with their flags. For one mesh, a flag replaces its key.
	fields["istio-version"] = &sides.Istiod.Version
	fields["mesh-config"] = &sides.Istiod.MeshConfig
	fields["set-env"] = &sides.Istiod.Env
	fields["set-mesh"] = &sides.Istiod.MeshSettings
	fields[knownHostKey] = (*commaList)(&sides.Rendering.KnownHosts)
	flags, err = setFields(fields, file, keys, nil)
	if err != nil {
		return err
	}
	r.noteApplied(file, flags)
	sides.Environments = file.Environments()
	sides.Rendering.Generator.Environment = environment
	if !paths.hasOwnManifests() {
		return nil
	}
	sides.Rendering.Releases = file.Releases
	if !r.Typed["remote"] {
		sides.Remotes = file.Remotes()
	}
	if r.NeedsCluster && environment != "" && !r.Typed["on"] {
		sides.On = Live
	}
	return nil
}
