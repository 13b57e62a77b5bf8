package input

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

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
	builds := release.RepairedBuilds(base.files.Releases, head.files.Releases)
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
		failsToBuild := len(release.RepairedBuilds(earlier.Releases, head.files.Releases)) > 0
		return failsToBuild || len(within(failures(earlier, true), repaired)) > 0
	}
	c.Rendering.SkipUnchanged = false // after a revert, the last valid version has the same files as the head
	for commit, tree := range c.repo.EarlierVersions(ctx, base.revision, outdated, maxEarlierVersions) {
		c.repo.opened, c.baseRead = append(c.repo.opened, tree), nil
		earlier, err := c.reread(ctx, base, tree)
		if err != nil || stillFails(earlier.files) {
			continue
		}
		if commit == "" && len(builds) > 0 && misreadsManagedFiles(earlier.files, head.files) {
			break
		}
		c.baseRead = earlier
		c.repairs = []result.Warning{repairWarning(names, commit)}
		c.headRead, err = c.reread(ctx, head, head.tree)
		return err
	}
	c.baseRead = base
	return ctx.Err()
}

// repairWarning takes a commit of revision.Repo.EarlierVersions.
func repairWarning(invalid []string, commit string) result.Warning {
	comparison := fmt.Sprintf("The comparison starts from the state of the affected files "+
		"before commit %.8s, so it includes their edits since then.", commit)
	if commit == "" {
		comparison = "No commit has a valid version of all the affected files, so the comparison treats them as new."
	}
	text := "The base revision is invalid, with an error that involves " + strings.Join(invalid, ", ") + ". " + comparison
	return result.Warning{Source: result.Source{File: invalid[0]}, Text: text}
}

// misreadsManagedFiles reports whether a base without some builds reads a file as plain manifests, although a GitOps resource
// deploys that file with another result, such as another namespace. The comparison would report a change that never happens.
func misreadsManagedFiles(base, head *load.Result) bool {
	managed := map[string][]load.Object{} // by file
	for _, o := range head.Objects {
		if o.ManagedBy != nil {
			managed[o.Source.File] = append(managed[o.Source.File], o)
		}
	}
	return slices.ContainsFunc(base.Objects, func(plain load.Object) bool {
		deployed := managed[plain.Source.File]
		isSame := func(o load.Object) bool { return reflect.DeepEqual(essenceOf(o), essenceOf(plain)) }
		return plain.ManagedBy == nil && len(deployed) > 0 && !slices.ContainsFunc(deployed, isSame)
	})
}

// essenceOf omits the labels and annotations, to which GitOps tools add their own.
func essenceOf(o load.Object) []any {
	content, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(o.Obj) // it was decoded from JSON
	u := unstructured.Unstructured{Object: content}
	return []any{u.GetKind(), u.GetNamespace(), u.GetName(), content["spec"]}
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
