package setup

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// newDiscovery prepares the inspection of environments that the user has specified. command is that of --render, or "".
// If the command fails, log receives its error output.
func newDiscovery(command string, log io.Writer) *discovery {
	return &discovery{pool: &sandbox.Pool{}, generator: generator.Run{Command: command, Runner: generator.NewRunner(0, log)}}
}

// FromGenerator describes the output of a command as one environment. The current directory must be the repository's root.
func FromGenerator(ctx context.Context, command string, log io.Writer) (*Repository, error) {
	d := newDiscovery(command, log)
	defer d.pool.Close()
	e := &Environment{Environment: render.Environment{Name: "default"}}
	d.generator.Environment = e.Name
	if err := d.inspect(ctx, e); err != nil {
		return nil, fmt.Errorf("%w\nIf the command needs the name of an environment in $%s, "+
			`first write "environments: {NAME: {}}" to %s, and run init with --ci`, err, generator.Variable, settings.FileName)
	}
	repo := &Repository{Root: ".", Environments: []*Environment{e}, Generator: command}
	return repo, d.tryChecks(ctx, repo)
}

// FromSettings tries the check of each environment in an existing settings file.
func FromSettings(ctx context.Context, file settings.File, command string, log io.Writer) (*Repository, error) {
	d := newDiscovery(command, log)
	defer d.pool.Close()
	repo := &Repository{Root: slashpath.Dir(file.Name), Generator: command}
	d.localFiles = render.FindLocalFiles(ctx, repo.Root)
	survey, err := d.surveyFor(ctx, repo, &file)
	if err != nil {
		return nil, err
	}
	d.hints = survey.Versions
	for _, name := range file.WithInput(command != "") {
		position := len(repo.Environments)
		if name == file.DefaultEnvironment() {
			position = 0
		}
		repo.Environments = slices.Insert(repo.Environments, position, d.readEnvironment(ctx, file.Name, name))
	}
	hasFailed := func(e *Environment) bool { return e.files.Rendering == nil }
	if !slices.ContainsFunc(repo.Environments, hasFailed) { // otherwise, the paths of that environment are unknown
		repo.Unassigned = survey.Outside(repo.coverage())
	}
	return repo, d.findObstacles(ctx, repo, &file)
}

// readEnvironment loads an environment of a settings file. After an error, which the trial of the check reports, it has no resources.
func (d *discovery) readEnvironment(ctx context.Context, settingsFile, name string) *Environment {
	e := &Environment{Environment: render.Environment{Name: name}, files: &load.Result{}, needsDownloads: d.generator.Command == ""}
	request := settings.Request{File: settingsFile, Environment: name, NoSavedTraffic: true, Accepts: func(string) bool { return true }}
	request.Sides.Rendering = d.rendering()
	request.Sides.Notef = func(string, ...any) {}
	request.Sides.Loaded = e.noteLoaded
	resolved, err := settings.Resolve(request)
	if err != nil {
		return e
	}
	mesh, err := resolved.Options.Read(ctx)
	if err != nil {
		return e
	}
	for _, assignment := range resolved.Options.Rendering.Variables {
		if key, value, _ := strings.Cut(assignment, "="); value == source.Placeholder(key) {
			e.Variables = append(e.Variables, assignment)
		}
	}
	e.assumesSidecars = e.assumesSidecars && len(resolved.Options.Inject) == 0
	e.describe(mesh, d.hints)
	if resolved.Sources.On != "" { // the snapshot has the rest of the mesh
		e.lacksProxies = false
		e.Missing = slices.DeleteFunc(missingSources(e.files), func(m Missing) bool { return m.Remedy == useSnapshot })
	}
	return e
}

// coverage returns the paths that the environments read.
func (r *Repository) coverage() render.Coverage {
	covered := render.Coverage{}
	for _, e := range r.Environments {
		for _, files := range e.clusters {
			covered.Add(files.Rendering)
		}
	}
	return covered
}

// PrintObstacles lists the problems and missing inputs of each environment, and the paths that are in none.
func (r *Repository) PrintObstacles(p *textui.Printer) {
	hasOutput := len(r.Unassigned) > 0
	for _, e := range r.Environments {
		if notes := e.advice(); len(notes) > 0 {
			p.Section("Environment " + e.Name).Notes(notes...)
			hasOutput = true
		}
	}
	r.printUnassigned(p)
	if hasOutput {
		p.Blank()
	}
}
