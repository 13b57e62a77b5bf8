package input

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/release"
)

// maxEarlierVersions limits how often the base is rendered again in search of a valid version.
const maxEarlierVersions = 8

// useLastValidVersions replaces the base's invalid files, if the change repairs or deletes them, with their last valid
// versions in the Git history. The cluster still runs those, because it rejected the later ones.
func (c *comparison) useLastValidVersions(ctx context.Context) error {
	base, head := c.baseRead, c.headRead
	if base.revision == "" || !base.manifests() || !head.manifests() || head.tree == nil || len(failures(base.files)) == 0 {
		return nil
	}
	changed := c.repo.Changed(ctx, base.revision, head.revision)
	repaired := invalidAmong(base.files, changed)
	builds := repairedBuilds(base.files, head.files)
	if len(repaired)+len(builds) == 0 || len(invalidAmong(head.files, repaired)) > 0 {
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
		return len(invalidAmong(earlier, repaired)) > 0 || len(repairedBuilds(earlier, head.files)) > 0
	}
	for commit, tree := range c.repo.EarlierVersions(ctx, base.revision, outdated, maxEarlierVersions) {
		c.repo.opened, c.baseRead = append(c.repo.opened, tree), nil
		earlier, err := c.reread(ctx, base, tree)
		if err != nil || stillFails(earlier.files) {
			continue
		}
		c.baseRead = earlier
		c.repairs = []result.Warning{{Source: result.Source{File: names[0]}, Text: fmt.Sprintf(
			"The change repairs %s. It was compared with the last valid version, from before commit %.8s.", strings.Join(names, ", "), commit)}}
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

// failures returns the location and the message of everything that is invalid. An unreadable file, such as a Git LFS pointer,
// might be valid.
func failures(files *load.Result) (out []result.Diagnostic) {
	out = slices.DeleteFunc(slices.Clone(files.Diagnostics), func(d result.Diagnostic) bool { return !d.Blocking() })
	for _, gap := range files.Gaps {
		if gap.Kind == result.Unread && gap.Object.Kind != "File" {
			out = append(out, result.Diagnostic{Source: gap.Object.Source, Text: gap.Text})
		}
	}
	for i := range files.Releases {
		for _, file := range files.Releases[i].InvalidTemplates {
			out = append(out, result.Diagnostic{Source: result.Source{File: file}})
		}
	}
	return out
}

// invalidAmong returns the files that a failure is located in or names, or that are in a directory that failed to build.
func invalidAmong(files *load.Result, names []string) []string {
	all := failures(files)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.ContainsFunc(all, func(d result.Diagnostic) bool {
			return d.Source.File == name || strings.HasPrefix(name, d.Source.File+"/") || d.Document == "" && strings.Contains(d.Text, name)
		})
	})
}
