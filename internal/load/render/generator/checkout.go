package generator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/git/gitenv"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
)

// checkOut copies a revision of the current repository to a temporary directory.
// Unlike "git worktree add", it writes nothing to that repository.
func checkOut(ctx context.Context, rev string) (checkout, error) {
	repo, err := revision.Open(ctx, ".")
	if err != nil {
		return checkout{}, err
	}
	root, err := os.MkdirTemp("", "mesh-audit-")
	if err != nil {
		return checkout{}, err
	}
	top, _ := repo.Top()                              // empty in a bare repository
	copied := filepath.Join(root, filepath.Base(top)) // a generator can use the directory's name
	c := checkout{root, filepath.Join(copied, repo.Prefix)}
	resolve := []string{"rev-parse", "--verify", "--end-of-options", rev + "^{commit}"}
	if a, b, isMergeBase := strings.Cut(rev, "..."); isMergeBase {
		resolve = []string{"merge-base", "--end-of-options", cmp.Or(a, "HEAD"), cmp.Or(b, "HEAD")}
	}
	commit, err := git(ctx, ".", resolve...)
	if err == nil {
		err = copyCommit(ctx, cmp.Or(top, "."), commit, copied)
	}
	if err != nil {
		c.remove()
	}
	return c, err
}

// copyCommit creates a repository that borrows the objects of another one, so that the command can run Git.
func copyCommit(ctx context.Context, from, commit, to string) error {
	facts, err := git(ctx, from, "rev-parse", "--show-object-format", "--git-common-dir")
	if err != nil {
		return err
	}
	format, gitDir, _ := strings.Cut(facts, "\n")
	if !filepath.IsAbs(gitDir) {
		gitDir, _ = filepath.Abs(filepath.Join(from, gitDir)) // Git has just used the current directory
	}
	if _, err := git(ctx, ".", "init", "--quiet", "--template=", "--object-format="+format, to); err != nil {
		return err
	}
	err = os.WriteFile(filepath.Join(to, ".git/objects/info/alternates"), []byte(filepath.Join(gitDir, "objects")), 0o600)
	if boundary, _ := os.ReadFile(filepath.Join(gitDir, "shallow")); err == nil && len(boundary) > 0 { // only a shallow clone has it
		err = os.WriteFile(filepath.Join(to, ".git/shallow"), boundary, 0o600)
	}
	if err != nil {
		return err
	}
	// Unlike "git checkout", this fails if a partial clone lacks a file.
	if _, err := git(ctx, to, "reset", "--quiet", "--hard", "--no-recurse-submodules", commit); err != nil {
		return err
	}
	if !exists(filepath.Join(to, ".gitmodules")) {
		return nil
	}
	return copySubmodules(ctx, from, to)
}

// copySubmodules adds the submodules that the original working tree has checked out.
func copySubmodules(ctx context.Context, from, to string) error {
	const submoduleMode = "160000 "
	index, err := git(ctx, to, "ls-files", "-z", "--stage")
	for line := range strings.SplitSeq(index, "\x00") {
		head, name, _ := strings.Cut(line, "\t")
		if !strings.HasPrefix(head, submoduleMode) || !exists(filepath.Join(from, name, ".git")) {
			continue
		}
		if err := copyCommit(ctx, filepath.Join(from, name), strings.Fields(head)[1], filepath.Join(to, name)); err != nil {
			return fmt.Errorf("submodule %s: %w", name, err)
		}
	}
	return err
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

func git(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.hooksPath=" + os.DevNull, "-c", "core.fsmonitor="}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(gitenv.WithoutRepository(cmd.Environ()), "GIT_LFS_SKIP_SMUDGE=1", "GIT_NO_LAZY_FETCH=1")
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("git %s: %s", args[0], strings.Join((&tail{exit.Stderr}).lastLines(), " "))
	}
	return strings.TrimSpace(string(out)), err
}

// remove also deletes read-only directories, such as those of a module cache.
func (c checkout) remove() {
	if os.RemoveAll(c.root) == nil {
		return
	}
	_ = filepath.WalkDir(c.root, func(name string, entry fs.DirEntry, _ error) error {
		if entry != nil && entry.IsDir() {
			_ = os.Chmod(name, 0o700) // another user, such as a container's, can own it
		}
		return nil
	})
	_ = os.RemoveAll(c.root) // the result of the check does not depend on it
}
