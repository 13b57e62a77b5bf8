package update

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

// Environment is the part of the settings that an update changes.
type Environment struct {
	Name string // empty for the top level

	all, own   settings.File
	input      Input
	secrets    *delivery.SecretHosts  // set by MatchSecretHosts
	repository *delivery.Environments // nil if it was not read
}

// EnvironmentOf returns the environment that deploys the target of a repository.
func EnvironmentOf(repository *delivery.Repository, in Input) (*Environment, error) {
	all, err := in.settingsFor(repository.Target)
	if err != nil {
		return nil, err
	}
	found := repository.Environments()
	e := &Environment{Name: cmp.Or(in.Environment, found.Selected()), all: all, input: in, repository: &found}
	e.own, err = all.Select(e.Name)
	return e, err
}

// EnvironmentWithTraffic returns the only environment whose traffic setting lists a file, or nil.
func EnvironmentWithTraffic(settingsFile, trafficFile string) (*Environment, error) {
	all, err := settings.Load(settingsFile)
	users := environmentsUsing(all, trafficFile)
	if len(users) != 1 {
		return nil, err
	}
	return &Environment{Name: users[0], all: all}, nil
}

func environmentsUsing(all settings.File, trafficFile string) []string {
	return slices.DeleteFunc(all.WithInput(true), func(name string) bool {
		selected, _ := all.Select(name) // a command on that environment reports the error
		return !listsFile(selected.Values(settings.TrafficKey), trafficFile)
	})
}

func listsFile(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return source.RealPath(other) == source.RealPath(name) })
}

// WithSavedTraffic adds the files of the environment's traffic setting to other data.
func (e *Environment) WithSavedTraffic(seen *traffic.Seen) (*traffic.Seen, error) {
	sources := settings.Sources{Traffic: e.own.TrafficFiles()}
	return sources.ReadTraffic(seen, time.Now())
}

// IsCleanCheckout reports whether a directory is in the current Git repository, and HEAD has its manifests as they are now.
func IsCleanCheckout(ctx context.Context, dir string) bool {
	if source.Open(nil, dir).Root().Key() != source.Open(nil, ".").Root().Key() {
		return false
	}
	warning, err := RequireCommitted(ctx, dir)
	return warning == "" && err == nil
}
