package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// probeManifest takes the place of one of our files, so that rendering shows which controllers would read that file.
const probeManifest = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mesh-audit-probe-%d"}}`

// Exclusions returns the edits that keep Flux and Argo CD from deploying some of mesh-audit's own files, which need not exist.
func Exclusions(ctx context.Context, options render.Options, files ...string) (exclusions []Missing) {
	staged := map[string][]byte{}
	for i, name := range files {
		staged[source.RealPath(name)] = fmt.Appendf(nil, probeManifest, i)
	}
	options.Staged = source.NewStaged(staged)
	deployers, _ := render.Deployers(ctx, options) // loading the environment has reported any error
	for i := range deployers {
		d := &deployers[i]
		if d.Controller == nil || d.Root.Layout != render.PlainFiles {
			continue
		}
		var entries []string
		for _, key := range d.Inputs {
			if staged[source.RealPath(key)] != nil {
				entries = append(entries, excludedEntry(d.Root.Dir.At(key).From(d.Root.Dir)))
			}
		}
		slices.Sort(entries)
		if exclusion := exclusionFor(d, slices.Compact(entries)); len(entries) > 0 && !slices.Contains(exclusions, exclusion) {
			exclusions = append(exclusions, exclusion)
		}
	}
	return exclusions
}

// excludedEntry returns a pattern for a file, or for the hidden directory that contains it.
func excludedEntry(name string) string {
	if dir, _, isNested := strings.Cut(name, "/"); isNested && strings.HasPrefix(dir, ".") {
		return dir + "/**"
	}
	return name
}

func exclusionFor(d *render.Deployer, entries []string) Missing {
	problem := reconciler.Describe(d.Controller) + " would read mesh-audit's own files as manifests, which can stop its deployments."
	if d.Controller.Kind == reconciler.ArgoApplication {
		return Missing{problem, fmt.Sprintf(`Add "{%s}" to directory.exclude in its source (%s).`,
			strings.Join(entries, ","), d.Controller.Source)}
	}
	// The first pattern of a source replaces Flux's defaults, which exclude the files of CI systems.
	return Missing{problem, fmt.Sprintf("Add these patterns to %s, one on each line: %s. "+
		"If that file is new, it replaces Flux's default exclusions, so also add .github/, .gitlab/, .gitlab-ci.yml and .sops.yaml.",
		d.Root.Dir.Join(".sourceignore"), strings.Join(entries, ", "))}
}

// exclusions checks the files that the settings of an environment name.
func (d *discovery) exclusions(ctx context.Context, file *settings.File, environment string) []Missing {
	options, err := file.RenderOptions(environment)
	if err != nil || d.generator.Command != "" { // the trial of the check reports the error
		return nil
	}
	options.Pool = d.pool
	options.Network = render.NetworkDenied
	selected, _ := file.Select(environment) // RenderOptions has selected it too
	names := append(selected.Values(settings.TrafficKey), file.Name)
	for _, dir := range selected.Values("accepted") {
		names = append(names, slashpath.Join(dir, "change.yaml"))
	}
	return Exclusions(ctx, options, names...)
}
