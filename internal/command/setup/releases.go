package setup

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// scriptedReleases returns the releases that scripts install from the charts that an environment renders with default values.
func scriptedReleases(installers []render.Installer, files *load.Result) (out []render.DeclaredRelease) {
	for _, installer := range installers {
		if installer.Release != nil && slices.ContainsFunc(files.Gaps, func(g result.Gap) bool {
			return g.Object.Kind == "Chart" && g.Object.Name == installer.Release.Chart
		}) {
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

// declares reports whether an environment has the release of an installer.
func (r *Repository) declares(installer *render.Installer) bool {
	return installer.Release != nil && slices.ContainsFunc(r.Environments, func(e *Environment) bool {
		return slices.ContainsFunc(e.Releases, func(d render.DeclaredRelease) bool { return d.Chart == installer.Release.Chart })
	})
}

func (r *Repository) writeReleases(text *strings.Builder, e *Environment) {
	if len(e.Releases) > 0 {
		text.WriteString("    releases:\n")
	}
	for _, release := range e.Releases {
		i := slices.IndexFunc(r.Installers, func(i render.Installer) bool { return i.Release != nil && i.Release.Chart == release.Chart })
		fmt.Fprintf(text, "      - name: %s # keep equal to %s\n        namespace: %s\n        chart: %s\n", scalar(release.Name),
			textui.Clean(r.fromRoot(r.Installers[i].Source.File)), scalar(release.Namespace), scalar("./"+r.fromRoot(release.Chart)))
		if len(release.Values) > 0 {
			text.WriteString("        values:\n")
		}
		for _, values := range release.Values {
			entry, _ := json.Marshal(values.Inline) // only maps and Booleans
			if values.File != "" {
				entry = []byte(scalar(r.fromRoot(values.File)))
			}
			fmt.Fprintf(text, "          - %s\n", entry)
		}
	}
}
