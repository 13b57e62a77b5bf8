// Package setup implements the init command. It finds a repository's environments, loads each one to see what is
// still missing, and generates the settings file and CI jobs.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// Repository is the result of discovery. Paths are relative to the current directory.
type Repository struct {
	Root         string
	Environments []*Environment // the first is the default
	Installers   []render.Installer
	Unassigned   []string
	conflicts    []render.Conflict // see render.Survey.Conflicts
	// Generator is the command of --render, or "".
	Generator string
}

// Environment is a selection of the repository, with what it contains.
type Environment struct {
	render.Environment
	// Version is set if the manifests do not specify the Istio version, but there is other evidence.
	Version *render.VersionHint
	// Releases are copied from the helm commands and Terraform resources.
	Releases []render.DeclaredRelease

	ControlPlanes     []result.ControlPlane
	Gateways          []string // namespace/name of each gateway workload
	Proxies, Services int
	Missing           []Missing
	// Obstacles are the reasons why the environment's check cannot work yet.
	Obstacles []Missing

	installers []render.Installer // of its variant
	files      *load.Result       // of the local cluster
	clusters   []*load.Result     // the local one is first

	assumesSidecars, needsDownloads, lacksProxies bool
}

// Missing is an input that the analysis lacks.
type Missing struct{ What, Remedy string }

// discovery is the state of one call of Discover.
type discovery struct {
	pool       *sandbox.Pool // the environments reuse what the survey rendered
	generator  generator.Run
	localFiles render.LocalFiles
	hints      []render.VersionHint
	installers []render.Installer

	lastSurvey  *render.Survey
	lastExclude []string // of lastSurvey
}

// Discover finds the environments below root. It downloads nothing.
func Discover(ctx context.Context, root string, exclude []string) (*Repository, error) {
	d, repo := &discovery{pool: &sandbox.Pool{}}, &Repository{Root: root}
	defer d.pool.Close()
	d.localFiles = render.FindLocalFiles(ctx, root)
	survey, err := d.addEnvironments(ctx, repo, exclude)
	if err == nil && len(repo.Environments) == 0 && len(d.localFiles) > 0 { // the mesh might be the ignored output of a generator
		d.localFiles = nil
		d.lastSurvey = nil
		survey, err = d.addEnvironments(ctx, repo, exclude)
	}
	if err != nil {
		return nil, err
	} else if len(repo.Environments) == 0 && len(survey.Unread) > 0 {
		return nil, errors.New(survey.Unread[0])
	}
	if failures := slices.Sorted(maps.Values(survey.FailedBuilds)); len(repo.Environments) == 0 && len(failures) > 0 {
		return nil, fmt.Errorf("%s\nCorrect the file. If it is not deployed, run init with --exclude", failures[0])
	}
	// If both a chart and plain manifests install an application, nothing shows which is in use.
	if first := len(repo.Environments); len(survey.Replacements) > 0 && len(repo.omittedCharts()) > 0 {
		exclude = slices.Compact(slices.Sorted(slices.Values(slices.Concat(exclude, survey.Replacements))))
		_, err = d.addEnvironments(ctx, repo, exclude)
		if err != nil {
			return nil, err
		}
		for _, e := range repo.Environments[first:] {
			e.Name = strings.TrimPrefix(e.Name+"-helm", "default-")
		}
	}
	repo.makeNamesUnique()
	return repo, d.tryChecks(ctx, repo)
}

// tryChecks finds the obstacles of each environment, with the settings that init is about to write.
func (d *discovery) tryChecks(ctx context.Context, repo *Repository) error {
	if len(repo.Environments) == 0 {
		return ctx.Err()
	}
	generated := repo.Settings()
	file, err := settings.Parse(generated.Name, []byte(generated.Text))
	if err != nil {
		return err
	}
	return d.findObstacles(ctx, repo, &file)
}

// survey renders the whole repository, unless the previous call did so with the same patterns.
func (d *discovery) survey(ctx context.Context, root string, exclude []string) (_ *render.Survey, err error) {
	exclude = slices.Compact(slices.Sorted(slices.Values(exclude)))
	if d.lastSurvey == nil || !slices.Equal(exclude, d.lastExclude) {
		d.lastExclude = exclude
		d.lastSurvey, err = render.FindEnvironments(ctx, render.Options{
			Settings: d.rendering(), Filenames: []string{root}, Recursive: true, Exclude: exclude, Namespace: "default", MayBeMissing: true,
			Analyzed: func(string, string) bool { return true },
		})
	}
	return d.lastSurvey, err
}

func (d *discovery) addEnvironments(ctx context.Context, repo *Repository, exclude []string) (*render.Survey, error) {
	survey, err := d.survey(ctx, repo.Root, exclude)
	if err != nil {
		return nil, err
	}
	d.hints, d.installers = survey.Versions, survey.Installers
	repo.Installers, repo.Unassigned = survey.Installers, survey.Unassigned
	repo.conflicts = survey.Conflicts
	for _, found := range survey.Environments {
		found.Exclude = slices.Concat(exclude, found.Exclude)
		environments, err := d.split(ctx, found)
		if err != nil {
			return nil, err
		}
		hasMesh := slices.ContainsFunc(environments, func(e *Environment) bool { return e.Proxies > 0 })
		for _, e := range environments {
			if hasMesh && e.Destination != "" && e.Proxies == 0 { // typically the cluster that runs only Argo CD
				repo.Unassigned = append(repo.Unassigned, "destination "+e.Destination+" (no proxies)")
			} else {
				repo.Environments = append(repo.Environments, e)
			}
		}
	}
	return survey, nil
}

func (d *discovery) rendering() render.Settings {
	return render.Settings{Pool: d.pool, Network: render.NetworkDenied, Generator: d.generator, LocalFiles: d.localFiles}
}

// split inspects an environment. If it has several helmfile environments or clusters, each becomes an environment.
func (d *discovery) split(ctx context.Context, found render.Environment) (out []*Environment, err error) {
	whole := &Environment{Environment: found}
	err = d.inspect(ctx, whole)
	parts := whole.parts(found.Choice, err)
	if len(parts) == 0 {
		return []*Environment{whole}, err
	}
	for _, part := range parts {
		if found.Name != "default" && found.Name != part.Name || part.Name == "" {
			part.Name = found.Name + "-" + part.Name
		}
		environments, err := d.split(ctx, part)
		if err != nil {
			return nil, fmt.Errorf("environment %s: %w", part.Name, err)
		}
		out = append(out, environments...)
	}
	slices.SortStableFunc(out, func(a, b *Environment) int { return b.Proxies + b.Services - a.Proxies - a.Services })
	return out, nil
}

// parts returns the narrower selections that loading has shown, if any. choice and err are the input and result of inspect.
func (e *Environment) parts(choice render.Choice, err error) (out []render.Environment) {
	add := func(name string, choice render.Choice) {
		if !slices.Equal(choice.Arguments(), e.Arguments()) {
			name = strings.TrimPrefix(name, "https://")
			out = append(out, render.Environment{Name: name, Choice: choice, Variables: e.Variables, Variant: e.Variant})
		}
	}
	switch several, isConflict := errors.AsType[*load.Versions](err); {
	case isConflict:
		for _, choice := range several.Choices {
			choice.Exclude = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.Exclude, choice.Exclude))))
			choice.Destination, choice.HelmfileEnvironment = cmp.Or(choice.Destination, e.Destination), e.HelmfileEnvironment
			add(cmp.Or(cmp.Or(choice.Clusters...), choice.Destination), choice)
		}
	case err != nil:
	case e.HelmfileEnvironment == "" && len(e.files.Rendering.HelmfileEnvironments) > 0:
		for _, choice.HelmfileEnvironment = range e.ownOrAll(e.files.Rendering.HelmfileEnvironments) {
			add(choice.HelmfileEnvironment, choice)
		}
	case e.Destination == "" && len(e.files.Rendering.Destinations) > 1:
		for _, choice.Destination = range e.files.Rendering.Destinations {
			add(choice.Destination, choice)
		}
	case e.Variant == "":
		for _, name := range e.ownOrAll(e.variants()) {
			out = append(out, render.Environment{Name: name, Choice: choice, Variables: e.Variables, Variant: name})
		}
	}
	return out
}

// ownOrAll returns only the environment's name if the list has it, because the other manifests are for that environment.
func (e *Environment) ownOrAll(names []string) []string {
	if e.Name != "default" && slices.Contains(names, e.Name) {
		return []string{e.Name}
	}
	return names
}

// localFiles returns the paths of the environment's own cluster.
func (e *Environment) localFiles() []string {
	if len(e.Clusters) > 0 {
		return e.Filenames[:1]
	}
	return e.Filenames
}

func (e *Environment) remotes() (out []input.Remote) {
	for i := 1; i < len(e.Clusters); i++ {
		out = append(out, input.Remote{Name: e.Clusters[i], Path: e.Filenames[i]})
	}
	return out
}

// inspect loads an environment as the other commands will.
func (d *discovery) inspect(ctx context.Context, e *Environment) error {
	options := input.Options{
		Options: load.Options{
			Filenames: e.localFiles(), Kustomizations: e.Kustomizations, Recursive: e.Recursive, Exclude: e.Exclude, Rendering: d.rendering(),
		},
		Remotes: e.remotes(),
		Loaded:  e.noteLoaded,
		Notef:   func(string, ...any) {},
	}
	options.Rendering.Variables, options.Rendering.Destination = e.Variables, e.Destination
	options.Rendering.HelmfileEnvironment = e.HelmfileEnvironment
	mesh, err := options.Read(ctx)
	if err != nil {
		return err
	}
	for _, installer := range d.installers {
		e.installers = append(e.installers, *cmp.Or(installer.Variants[e.Variant], &installer))
	}
	named, releases := e.Filenames, e.scriptedReleases(e.clusters[0], len(mesh.Snapshot.Istiods) == 0)
	for ; len(releases) != len(e.Releases); releases = withoutFailures(releases, e.clusters[0]) {
		e.clusters = nil
		e.Releases = releases
		options.Rendering.Releases = releases
		e.Filenames = slices.DeleteFunc(slices.Clone(named), func(name string) bool {
			return slices.ContainsFunc(releases, func(r render.DeclaredRelease) bool { return r.Chart == name })
		})
		options.Filenames = e.localFiles()
		if mesh, err = options.Read(ctx); err != nil {
			return err
		}
	}
	e.ControlPlanes = audit.Describe(mesh.Snapshot).ControlPlanes
	// Use the only version that other files mention.
	if e.versionIsAssumed() && len(d.hints) == 1 && audit.CheckVersion(d.hints[0].Version) == nil {
		e.Version = &d.hints[0]
		e.clusters = nil
		options.Istiod.Version = e.Version.Version
		if mesh, err = options.Read(ctx); err != nil {
			return err
		}
	}
	e.describe(mesh, d.hints)
	return nil
}

// noteLoaded receives the manifests of each cluster before they are completed, which adds injection labels.
func (e *Environment) noteLoaded(files *load.Result) {
	if len(e.clusters) == 0 {
		e.assumesSidecars = lacksInjectionLabels(files)
	}
	e.clusters = append(e.clusters, files)
}

// describe records what a loaded environment contains and lacks.
func (e *Environment) describe(mesh *input.Mesh, hints []render.VersionHint) {
	files := e.clusters[0]
	e.files = files
	info := audit.Describe(mesh.Snapshot)
	e.ControlPlanes, e.Services = info.ControlPlanes, info.Services
	for _, proxy := range audit.Proxies(mesh.Snapshot, audit.Selection{}) {
		_, workload, _ := strings.Cut(proxy.Workload, "/")
		if e.Proxies++; proxy.Kind == result.Router {
			name := proxy.Namespace + "/" + cmp.Or(workload, proxy.Name)
			if proxy.AssumedGateway {
				name += " (assumed)"
			}
			e.Gateways = append(e.Gateways, name)
		}
	}
	e.lacksProxies = e.Proxies == 0
	slices.Sort(e.Gateways)
	e.Gateways = slices.Compact(e.Gateways)
	e.Missing = slices.Concat(e.missingMesh(files, hints), missingSources(files))
	e.needsDownloads = slices.ContainsFunc(e.Missing, func(m Missing) bool { return m.Remedy == allowDownloads })
}

func (e *Environment) versionIsAssumed() bool {
	return !slices.ContainsFunc(e.ControlPlanes, func(c result.ControlPlane) bool { return !c.VersionAssumed })
}

var unsafeInName = regexp.MustCompile(`[^a-z0-9]+`)

// makeNamesUnique also makes the names valid as CI job names and shell words.
func (r *Repository) makeNamesUnique() {
	taken := map[string]bool{}
	for _, e := range r.Environments {
		name := cmp.Or(strings.Trim(unsafeInName.ReplaceAllString(strings.ToLower(e.Name), "-"), "-"), "default")
		e.Name = name
		for n := 2; taken[e.Name]; n++ {
			e.Name = fmt.Sprintf("%s-%d", name, n)
		}
		taken[e.Name] = true
	}
}

// fromRoot converts a path for a file in the repository's root.
func (r *Repository) fromRoot(name string) string {
	root, rootErr := slashpath.Abs(r.Root)
	abs, absErr := slashpath.Abs(name)
	if relative, err := slashpath.Rel(root, abs); errors.Join(rootErr, absErr, err) == nil {
		name = relative
	}
	return name
}
