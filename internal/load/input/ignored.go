package input

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
)

// findIgnored returns the files of the working tree that a comparison with a Git revision withholds. It is nil for other comparisons.
func (c *comparison) findIgnored(ctx context.Context) (*source.Ignored, error) {
	revision, _ := c.Revisions()
	if revision == "" {
		return nil, nil
	}
	base, err := c.openRevision(ctx, revision, "--base")
	if err != nil || c.repo.top == "" {
		return nil, nil //nolint:nilerr // reading the base reports the error, after those of the command line
	}
	workTree, err := gitignore.Open(ctx, c.repo.top, base.tree)
	if err != nil {
		return nil, err
	}
	ignored := source.NewIgnored(c.repo.top, workTree.Ignores, c.Rendering.ChartDirs)
	isTrusted := func(name string) bool { return name != "" && !slices.Contains(c.Rendering.AddedPaths, name) }
	for _, name := range slices.Concat(c.Filenames, c.AllKustomizations(), c.Rendering.Values, c.releaseValuesOfBase()) {
		if isTrusted(name) {
			ignored.AllowNamed(name)
		}
	}
	meshes := []string{c.On, c.Head} // these are read from the disk, and can be generated in part
	for _, remote := range slices.Concat(c.Remotes, c.BaseRemotes, c.HeadRemotes) {
		meshes = append(meshes, remote.Path)
	}
	for _, name := range meshes {
		if isTrusted(name) || isSnapshot(name) {
			ignored.AllowBelow(name)
		}
	}
	return ignored, nil
}

// releaseValuesOfBase returns the values files of the releases in the base's settings.
func (c *comparison) releaseValuesOfBase() (names []string) {
	if c.BaseInput == nil || c.BaseUsesHeadSettings {
		return nil
	}
	for _, release := range c.BaseInput.Rendering.Releases {
		for _, values := range release.Values {
			if values.File != "" {
				names = append(names, slashpath.Join(slashpath.Dir(release.Source.File), values.File))
			}
		}
	}
	return names
}

func isSnapshot(name string) bool {
	data, err := source.Open(nil, name).ReadRaw(userfile.Data)
	return err == nil && saved.Is(data)
}
