package settings

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// guardInputs handles a change to the inputs of the check itself: the --on mesh, the traffic files and an environment's paths.
// If the base configures the check, such a change cannot weaken it.
func (c *comparison) guardInputs(ctx context.Context, sides *input.Sides, traffic []string) {
	modified := func(name string) bool { return c.repo != nil && name != "" && c.repo.Modified(ctx, c.baseRev, name) }
	warn := func(flag, name, consequence string) {
		c.warn(name, "This change modifies the "+flag+" input. "+consequence)
	}
	const unchecked = "The effect of that edit is not checked, " +
		"because mesh-audit uses the edited version to analyze the mesh both before and after the change."
	if modified(sides.On) {
		if sides.OnFromBase = c.fromBase && c.Base.has(c.places, sides.On); sides.OnFromBase {
			warn("--on", sides.On, "The effect of that edit is not checked, because mesh-audit reads this input from the --base revision.")
		} else {
			warn("--on", sides.On, unchecked)
		}
	}
	for _, name := range traffic {
		if !modified(name) {
			continue
		}
		warn("--traffic", name, unchecked)
		if c.fromBase && c.removesRecords(name) && modified(":(exclude)"+name) {
			gap := effect.Unknown("traffic-records-removed", c.fileRef(name),
				effect.Problem("the change removes records from this traffic file, which could hide failures that the rest of the change "+
					"causes.").
					Next("Update the traffic file in a separate change."))
			records, _ := userfile.Read(name, userfile.Data) // reading the traffic reports the error
			sides.SettingsGaps = append(sides.SettingsGaps, effect.Bind(gap, strings.ReplaceAll(string(records), "\r", "")))
		}
	}
	if c.fromBase && sides.BaseInput != nil {
		sides.SettingsGaps = append(sides.SettingsGaps, c.droppedPaths(sides)...)
	}
}

func (c *comparison) fileRef(name string) result.Ref {
	at := c.places.At(result.Source{File: name})
	return result.Ref{Kind: "File", Name: at.File, Source: at}
}

// has reports whether the side's revision contains a path that is relative to the current directory.
func (v *Version) has(places *input.Places, name string) bool {
	if v.tree == nil {
		return false
	}
	_, err := fs.Stat(v.tree, places.At(result.Source{File: name}).File)
	return err == nil
}

// droppedPaths reports the paths that still exist, but that the environment no longer includes. They might still be deployed.
func (c *comparison) droppedPaths(sides *input.Sides) (gaps []result.Gap) {
	current := c.inHead(slices.Concat(sides.Filenames, sides.AllKustomizations()))
	previousFiles := c.inHead(sides.BaseInput.Filenames)
	for _, name := range slices.Concat(previousFiles, sides.BaseInput.AllKustomizations()) {
		dropped := c.Head.has(c.places, name) && !includesPath(current, sides.Recursive, name) && !slices.Contains(c.Head.releasePaths(), name)
		if !dropped && sides.BaseInput.Recursive && !sides.Recursive && slices.Contains(previousFiles, name) {
			name = c.unreadSubdirectory(name, current)
			dropped = name != ""
		}
		if dropped {
			gap := effect.Unknown("path-not-included", c.fileRef(c.Head.Name),
				effect.Problem("the environment no longer includes %s, but that path still exists and was not analyzed.", name).
					Next("If its manifests are no longer deployed, delete them in the same change."))
			gaps = append(gaps, effect.Bind(gap))
		}
	}
	return gaps
}

// includesPath reports whether reading some paths also reads another one.
func includesPath(paths []string, isRecursive bool, name string) bool {
	return slices.ContainsFunc(paths, func(dir string) bool {
		relative, err := slashpath.Rel(dir, name)
		isInside := err == nil && filepath.IsLocal(relative)
		isDirectChild := slashpath.Dir(name) == dir && hasManifestExtension(name)
		return isInside && (relative == "." || isRecursive || isDirectChild)
	})
}

// unreadSubdirectory returns a subdirectory with manifests that is not among the paths, and that only "recursive" includes, or "".
func (c *comparison) unreadSubdirectory(dir string, paths []string) (found string) {
	if !c.Head.has(c.places, dir) {
		return ""
	}
	top := source.Open(c.Head.tree, c.places.At(result.Source{File: dir}).File)
	isListed := func(at source.Path) bool { return slices.Contains(paths, slashpath.Join(dir, at.From(top))) }
	isBuilt := func(at source.Path) bool { return isListed(at) && (helm.IsChart(at) || !kustomize.File(at).IsZero()) }
	if !top.IsDir() || isBuilt(top) {
		return ""
	}
	_ = top.Walk(func(at source.Path, isDir bool) bool { // reading the manifests reports errors
		if !isDir && !isListed(at) && !isListed(at.Dir()) && hasManifestExtension(at.Base()) {
			found = slashpath.Join(dir, at.Dir().From(top))
		}
		return found == "" && !strings.HasPrefix(at.Base(), ".") && !isBuilt(at)
	})
	return found
}

func hasManifestExtension(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name))
}

// inHead replaces each glob with the paths that it matches in the head's revision.
func (c *comparison) inHead(names []string) (paths []string) {
	for _, name := range names {
		if c.Head.tree == nil || c.Head.has(c.places, name) {
			paths = append(paths, name)
			continue
		}
		matches, _ := fs.Glob(c.Head.tree, c.places.At(result.Source{File: name}).File) // reading the manifests reports an invalid pattern
		for _, match := range matches {
			relative, _ := slashpath.Rel(c.repo.Prefix, match) // both start at the repository's root
			paths = append(paths, relative)
		}
	}
	return paths
}
