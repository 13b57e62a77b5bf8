package setup

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// scriptedReleases returns the releases that scripts and Terraform install from the charts that an environment renders with
// default values. It includes Istio's charts if the manifests do not install Istio.
func (e *Environment) scriptedReleases(files *load.Result, lacksIstio bool) (out []render.DeclaredRelease) {
	named := slices.DeleteFunc(slices.Clone(e.localFiles()), func(name string) bool {
		return !slices.ContainsFunc(e.installers, func(i render.Installer) bool { return i.Release != nil && i.Release.Chart == name })
	})
	if len(named) == len(e.localFiles())+len(e.Kustomizations) { // releases replace those paths, but an environment needs one
		named = nil
	}
	for _, installer := range e.installers {
		usesDefaults := func(g result.Gap) bool { return g.Object.Kind == "Chart" && g.Object.Name == installer.Release.Chart }
		if installer.Release != nil && (installer.IsIstio && lacksIstio || slices.ContainsFunc(files.Gaps, usesDefaults) ||
			slices.Contains(named, installer.Release.Chart)) {
			release := *installer.Release
			release.Source = result.Source{File: settings.FileName, Line: len(out) + 1} // paths are relative to the current directory
			out = append(out, release)
		}
	}
	return out
}

// withoutFailures drops the releases that need more values than their script shows. Declaring one would make every check incomplete.
func withoutFailures(releases []render.DeclaredRelease, files *load.Result) []render.DeclaredRelease {
	return slices.DeleteFunc(slices.Clone(releases), func(r render.DeclaredRelease) bool {
		return slices.ContainsFunc(files.Gaps, func(g result.Gap) bool { return g.Kind == result.Unread && g.Object.Source == r.Source }) ||
			slices.ContainsFunc(files.Diagnostics, func(d result.Diagnostic) bool {
				return d.Blocking() && (r.Chart == "." || strings.HasPrefix(d.Source.File, r.Chart+"/"))
			})
	})
}

func installs(i *render.Installer, r *render.DeclaredRelease) bool {
	return i.Release != nil && i.Release.Chart == r.Chart && i.Release.Name == r.Name
}

// installerOf returns the origin of one of the environment's releases.
func (e *Environment) installerOf(r *render.DeclaredRelease) *render.Installer {
	return &e.installers[slices.IndexFunc(e.installers, func(i render.Installer) bool { return installs(&i, r) })]
}

// variants returns the names of the environments in which the releases have different values.
func (e *Environment) variants() (names []string) {
	for i := range e.Releases {
		names = slices.AppendSeq(names, maps.Keys(e.installerOf(&e.Releases[i]).Variants))
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "prod") }); i > 0 {
		names[0], names[i] = names[i], names[0] // the first becomes the default
	}
	return names
}

// declares reports whether an environment has the release of an installer.
func (r *Repository) declares(installer *render.Installer) bool {
	return slices.ContainsFunc(r.Environments, func(e *Environment) bool {
		return slices.ContainsFunc(e.Releases, func(d render.DeclaredRelease) bool { return installs(installer, &d) })
	})
}

// omittedCharts returns the charts that a tool installs, but that no environment renders.
func (r *Repository) omittedCharts() (charts []string) {
	for _, i := range r.Installers {
		renders := func(e *Environment) bool { return len(e.outputOf(i.Release.Chart)) > 0 }
		if i.Release != nil && !r.declares(&i) && !slices.ContainsFunc(r.Environments, renders) {
			charts = append(charts, i.Release.Chart)
		}
	}
	return charts
}

func (r *Repository) writeReleases(text *strings.Builder, e *Environment) {
	if len(e.Releases) > 0 {
		text.WriteString("    releases:\n")
	}
	for _, release := range e.Releases {
		installer := e.installerOf(&release)
		if !installer.IsIstio {
			release.Chart = "./" + r.fromRoot(release.Chart)
		}
		fmt.Fprintf(text, "      - name: %s # keep equal to %s\n        namespace: %s\n        chart: %s\n", scalar(release.Name),
			textui.Clean(r.fromRoot(installer.Source.File)), scalar(release.Namespace), scalar(release.Chart))
		writeSetting(text, "        repository", release.Repository)
		writeSetting(text, "        version", release.Version)
		if len(release.Values) > 0 {
			text.WriteString("        values:\n")
		}
		for _, values := range release.Values {
			entry, _ := json.Marshal(values.Inline) // the values were decoded from JSON
			if values.File != "" {
				entry = []byte(scalar(r.fromRoot(values.File)))
			}
			fmt.Fprintf(text, "          - %s\n", entry)
		}
	}
}
