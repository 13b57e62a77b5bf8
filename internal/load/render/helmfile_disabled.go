package render

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helmfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// disabledRelease is a release that a helmfile does not install.
type disabledRelease struct {
	name, environment string
	mayBeEnabled      bool // by environment values that are not in the input
}

// recordDisabledReleases lists the files and local charts of the releases that the selected environment disables.
// It includes those that only other environments have, if none of them installs the release.
func (s *step) recordDisabledReleases(root source.Path, all map[string]*helmfile.Result, selected string) {
	if s.disabled == nil {
		s.disabled = map[string]disabledRelease{}
	}
	inputs := func(r *helmfile.Release) []string {
		if r.IsLocal {
			return slices.Concat(r.Files, []string{r.Chart + "/templates", r.Chart + "/values.yaml"})
		}
		return r.Files
	}
	record := func(name string, except []string) {
		for _, r := range all[name].Releases {
			for _, file := range inputs(&r) {
				if r.Disabled && !slices.Contains(except, file) {
					s.disabled[root.Join(file).Key()] = disabledRelease{r.Name, name, r.HasCondition() && len(all[name].Unavailable) > 0}
				}
			}
		}
	}
	var installed []string
	for _, environment := range all {
		installed = append(installed, environment.Files...)
		for _, r := range enabledReleases(environment) {
			installed = append(installed, inputs(&r)...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		record(name, installed)
	}
	record(selected, all[selected].Files)
}

func (s *step) disabledReleaseOf(at source.Path) (disabledRelease, bool) {
	for ; len(s.disabled) > 0 && at != at.Dir(); at = at.Dir() {
		if r, ok := s.disabled[at.Key()]; ok {
			return r, true
		}
	}
	return disabledRelease{}, false
}

// installs reports whether a file is part of the chart or values of an enabled release.
func (s *Summary) installs(file source.Path) bool {
	isChartOf := func(dir source.Path) bool { return dir.Contains(file) && loadedFromChart.MatchString(file.From(dir)) }
	for _, done := range s.releaseSteps {
		for _, in := range done.installations {
			if done.claims[file.Key()]&read != 0 || in.Chart != nil && slices.ContainsFunc(slices.Collect(maps.Values(in.Chart.Dirs)), isChartOf) {
				return true
			}
		}
	}
	return false
}

func (r disabledRelease) unused(e fileEdit) UnusedFile {
	if r.mayBeEnabled {
		return e.unused(MayBeDeployed, "release "+r.name+" is disabled without the helmfile's remote environment values", renderOrExclude)
	}
	return e.unused(NotRendered, "release "+r.name+" is disabled in helmfile environment "+r.environment,
		"If it is deployed, enable it with --helmfile-environment or --var, or use --render COMMAND.")
}
