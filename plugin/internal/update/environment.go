package update

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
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

// EnvironmentOfTraffic returns the only environment whose traffic setting lists a file. For any other file that can be committed,
// it returns the selected environment, and otherwise nil.
func EnvironmentOfTraffic(ctx context.Context, in Input, trafficFile string) (_ *Environment, isListed bool, err error) {
	var all settings.File
	if in.SettingsFile != "none" {
		all, err = settings.Load(in.SettingsFile)
	}
	users := environmentsUsing(all, trafficFile)
	switch {
	case err != nil:
		return nil, false, err
	case len(users) == 1:
		return &Environment{Name: users[0], all: all}, true, nil
	case len(users) > 1, canBeCommitted(ctx, trafficFile):
		return &Environment{Name: in.Environment, all: all}, false, nil
	}
	return nil, false, nil
}

// canBeCommitted reports a file in the current Git repository that Git does not ignore. The file need not exist.
func canBeCommitted(ctx context.Context, name string) bool {
	here := source.Open(nil, ".")
	isInside := source.Contains(source.RealPath(here.Root().Key()), source.RealPath(name))
	return here.InGit() && isInside && len(gitignore.Matching(ctx, ".", []string{name})) == 0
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
