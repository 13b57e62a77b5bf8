package input

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// maxEarlierVersions limits how often the base is rendered again in search of a valid version.
const maxEarlierVersions = 8

// useLastValidVersions replaces the base's invalid files, if the change repairs or deletes them, with their last valid
// versions in the Git history. The cluster still runs those, because it rejected the later ones.
func (c *comparison) useLastValidVersions(ctx context.Context) error {
	base, head := c.baseRead, c.headRead
	if base.revision == "" || !base.manifests() || !head.manifests() || head.tree == nil || len(failures(base.files, true)) == 0 {
		return nil
	}
	changed := c.repo.Changed(ctx, base.revision, head.revision)
	repaired := within(failures(base.files, false), changed)
	builds := repairedBuilds(base.files, head.files)
	if len(repaired)+len(builds) == 0 { // for example, a template that fails only with the values of one release
		repaired = within(failures(base.files, true), changed)
	}
	if len(repaired)+len(builds) == 0 || len(within(failures(head.files, true), repaired)) > 0 {
		return nil
	}
	outdated, names := slices.Clone(repaired), slices.Clone(repaired)
	for _, r := range builds { // since the build began to fail, no edit of its files has reached the cluster
		outdated = append(outdated, r.BuildInputs...)
		if len(repaired) == 0 {
			names = append(names, r.Object.Source.File)
		}
	}
	stillFails := func(earlier *load.Result) bool {
		return len(within(failures(earlier, true), repaired)) > 0 || len(repairedBuilds(earlier, head.files)) > 0
	}
	for commit, tree := range c.repo.EarlierVersions(ctx, base.revision, outdated, maxEarlierVersions) {
		c.repo.opened, c.baseRead = append(c.repo.opened, tree), nil
		earlier, err := c.reread(ctx, base, tree)
		if err != nil || stillFails(earlier.files) {
			continue
		}
		c.baseRead = earlier
		c.repairs = []result.Warning{{Source: result.Source{File: names[0]}, Text: fmt.Sprintf(
			"The base revision is invalid because of %s. The comparison uses the last valid version of the affected files, "+
				"from before commit %.8s, so it includes their edits since then.", strings.Join(names, ", "), commit)}}
		c.headRead, err = c.reread(ctx, head, head.tree)
		return err
	}
	c.baseRead = base
	return ctx.Err()
}

// repairedBuilds returns the kustomizations, and the Flux and Argo CD resources, that cannot be built in base but do not fail in head.
func repairedBuilds(base, head *load.Result) []release.Release {
	fails := func(r release.Release) bool { return r.Gap.Kind == result.Unread && len(r.BuildInputs) > 0 }
	return slices.DeleteFunc(slices.Clone(base.Releases), func(r release.Release) bool {
		return !fails(r) || slices.ContainsFunc(head.Releases, func(other release.Release) bool {
			return fails(other) && other.Object.Kind == r.Object.Kind && other.Object.Namespace == r.Object.Namespace && other.Name == r.Name
		})
	})
}

// failures returns the files and directories that contain something invalid. An unreadable file, such as a Git LFS pointer,
// might be valid. withShared adds the inputs of a failure that something else renders without an error.
func failures(files *load.Result, withShared bool) (paths []string) {
	for i := range files.Diagnostics {
		if d := &files.Diagnostics[i]; d.Blocking() {
			paths = append(paths, d.Source.File)
		}
	}
	for _, gap := range files.Gaps {
		if gap.Kind == result.Unread && gap.Object.Kind != "File" {
			paths = append(paths, gap.Object.Source.File)
		}
	}
	for i := range files.Releases {
		r := &files.Releases[i]
		paths = append(paths, r.InvalidTemplates...)
		if r.Gap.Kind != result.Unread {
			continue
		}
		paths = append(paths, r.OwnInputs...)
		if withShared {
			paths = append(paths, r.SharedInputs...)
		}
	}
	return paths
}

// within returns the names that are among the paths, or below one of them.
func within(paths, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.ContainsFunc(paths, func(path string) bool { return path == name || path == "." || strings.HasPrefix(name, path+"/") })
	})
}
