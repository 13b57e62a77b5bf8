package render

import (
	"bytes"
	"context"
	"io/fs"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// The settings can repeat a release of a script, Skaffold file or Terraform module that is outside the environment's paths.
// Such a file can also install other environments, so only the commands that the settings repeat belong to this one.

// outsideTooling returns the files outside the environment's paths that might install a declared release, if one of them changed.
// The unchanged ones are included, because they can have the same command.
func (r *run) outsideTooling() (files []source.Path) {
	changed, _ := r.out.Summary.gitChanges()
	if len(r.Releases) == 0 || len(changed) == 0 {
		return nil
	}
	root := source.Open(r.Tree, ".").Root()
	excluded := Exemption{Patterns: r.Exclude, Directories: r.Filenames}
	isOutside := func(file source.Path) bool {
		isSame := func(inside source.Path) bool { return inside.Key() == file.Key() }
		return isTooling(file) && !slices.ContainsFunc(r.tooling, isSame) && !excluded.covers(file)
	}
	if !slices.ContainsFunc(changed, func(name string) bool { return isOutside(root.Join(name)) && r.mentionsHelm(name) }) {
		return nil
	}
	_ = root.Walk(func(file source.Path, isDir bool) bool { // the files are only hints
		if !isDir && isOutside(file) && !runsTests(file) {
			files = append(files, file)
		}
		return !slices.Contains(testDirectories, file.Base())
	})
	return files
}

func runsTests(script source.Path) bool {
	text, _ := script.Read() // an unreadable file installs nothing
	return testScriptName.MatchString(script.Base()) || testCluster.MatchString(withoutComments(string(text)))
}

// mentionsHelm reads both revisions directly, so that an unrelated script does not make the environment count as changed.
func (r *run) mentionsHelm(name string) bool {
	paired, isPaired := r.Tree.(interface{ Sides() []fs.FS })
	return !isPaired || slices.ContainsFunc(paired.Sides(), func(tree fs.FS) bool {
		text, _ := source.Open(tree, name).Read() // only one revision might have the file
		return bytes.Contains(bytes.ToLower(text), []byte("helm"))
	})
}

// declaredCharts returns the directories that the releases of the settings might refer to.
func (r *run) declaredCharts() (charts []source.Path) {
	for _, e := range r.entries {
		if e.kind == releaseEntry && e.path.Join(e.release.Chart).IsDir() {
			charts = append(charts, e.path.Join(e.release.Chart))
		}
	}
	return charts
}

// isCopied reports whether the settings have an installer's release, with values that give the same resources.
func (r *run) isCopied(ctx context.Context, installer *Installer) bool {
	return slices.ContainsFunc(r.entries, func(e *entry) bool {
		return e.declares(installer) && (e.hasValuesOf(installer.Release) || r.rendersAlike(ctx, e, installer.Release))
	})
}
