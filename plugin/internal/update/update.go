// Package update implements suggest --update. It passes the proposals to package delivery, and decides whether the command is done.
package update

import (
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Input describes how the mesh was read.
type Input struct {
	Mesh *snapshot.Snapshot
	// Rendering has the paths and settings of the command line, including those of the selected environment.
	Rendering render.Options
	// InManifests are the Sidecars that were read from manifests.
	InManifests map[snapshot.Key]bool
	// Invalid are the documents of the environment that could not be read.
	Invalid []result.Diagnostic
	// SettingsFile is the value of --settings, and Environment that of --environment. Both can be empty.
	SettingsFile, Environment string
}

// Open finds the deployers of a target. The caller must close the repository.
func Open(ctx context.Context, target *delivery.Target, in Input, repairs bool) (*delivery.Repository, error) {
	file, err := in.settingsFor(target)
	if err != nil {
		return nil, err
	}
	options := delivery.Options{
		Mesh: in.Mesh, Input: in.Rendering, InManifests: in.InManifests, Invalid: in.Invalid, Repairs: repairs,
		Selected: in.Environment, Exclude: file.Values("exclude"),
	}
	for _, name := range file.Environments() {
		rendering, err := file.RenderOptions(name)
		if err != nil {
			return nil, err
		}
		options.Environments = append(options.Environments, delivery.Environment{Name: name, Options: in.withFlags(name, rendering)})
	}
	return target.Open(ctx, options)
}

func (in *Input) settingsFor(target *delivery.Target) (settings.File, error) {
	switch {
	case in.SettingsFile == "none":
		return settings.File{}, nil
	case in.SettingsFile != "", in.Environment != "":
		return settings.Load(in.SettingsFile)
	}
	return settings.LoadAbove(target.Dir())
}

// withFlags applies the command line to the selected environment. An environment that is not the input downloads
// nothing, unless it is selected and --allow-network is specified.
func (in *Input) withFlags(environment string, o render.Options) render.Options {
	typed := &in.Rendering
	isInput := environment == in.Environment &&
		slices.Equal(o.Filenames, typed.Filenames) && slices.Equal(o.Kustomizations, typed.Kustomizations)
	if isInput {
		return *typed
	}
	if environment == in.Environment { // the input is a snapshot
		releases := o.Releases
		o.Settings = typed.Settings
		o.Releases = releases
	}
	if o.Network == render.NetworkDefault {
		o.Network = render.NetworkDenied
	}
	o.CacheDir = typed.CacheDir
	o.ChartDirs = slices.Concat(o.ChartDirs, typed.ChartDirs)
	return o
}

// Incomplete is the error for changes that belong in the target, but were not written.
type Incomplete struct {
	Reason string
	// Partial reports that other changes were written.
	Partial bool
}

func (e *Incomplete) Error() string {
	if e.Partial {
		return fmt.Sprintf("only some changes were written. %s", e.Reason)
	}
	return "no file was changed. " + e.Reason
}
