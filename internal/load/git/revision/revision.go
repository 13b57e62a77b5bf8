// Package revision reads the files of a Git revision or working tree, using the git program.
// It works in bare, shallow and sparse clones. It never fetches, and never modifies the repository.
//
// Missing objects, submodules without a clone and symbolic links that leave the repository are errors.
package revision

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
)

// Repo is the repository that a directory is in.
type Repo struct {
	dir    string
	top    string
	topErr error
	// Prefix is the directory's path in the repository, with slashes: "" at its
	// root and in a bare repository.
	Prefix string
}

// Open finds the repository of a directory.
func Open(ctx context.Context, dir string) (*Repo, error) {
	r := &Repo{dir: dir}
	// Without a working tree, Git prints the prefix and then fails.
	out, err := r.git(ctx, "rev-parse", "--show-prefix", "--show-toplevel")
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, errors.New("reading a git revision needs the git program, which is not installed")
	case err != nil && len(out) == 0:
		return nil, err
	}
	// The prefix is empty or ends with a slash.
	prefix, top, _ := strings.Cut("/"+string(out), "/\n")
	r.Prefix = path.Clean("/" + prefix)[1:]
	r.top = strings.TrimSuffix(top, "\n")
	r.topErr = err
	return r, nil
}

// Top is the directory of the work tree; an error in a bare repository.
func (r *Repo) Top() (string, error) { return r.top, r.topErr }

// git runs the program and returns what it prints. No hook, pager, prompt or
// lazy fetch of a partial clone comes of it.
func (r *Repo) git(ctx context.Context, args ...string) ([]byte, error) {
	return gitcache.Get(ctx, fmt.Sprintf("%q %q", r.dir, args), func() ([]byte, error) { return r.run(ctx, args) })
}

func (r *Repo) run(ctx context.Context, args []string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := r.command(ctx, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		return out, nil
	}
	if text := strings.Join(strings.Fields(stderr.String()), " "); text != "" {
		return out, fmt.Errorf("git: %s", strings.TrimPrefix(text, "fatal: "))
	}
	return nil, fmt.Errorf("git %s: %w", args[0], err)
}

func (r *Repo) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "LC_ALL=C", "GIT_OPTIONAL_LOCKS=0", "GIT_TERMINAL_PROMPT=0", "GIT_NO_LAZY_FETCH=1", "GIT_NO_REPLACE_OBJECTS=1")
	return cmd
}

// Tree reads which files a revision has: a branch, a tag, a commit or anything
// else that "git rev-parse" takes for a commit. A...B is the merge base of A and B. Close ends it.
func (r *Repo) Tree(ctx context.Context, rev string) (*Tree, error) {
	commit, err := r.commit(ctx, rev)
	if err != nil {
		return nil, err
	}
	list, err := r.git(ctx, "ls-tree", "-r", "-z", "--full-tree", commit)
	if err != nil {
		return nil, fmt.Errorf("cannot list the files of revision %s, which may be missing from this clone: %w", rev, err)
	}
	return r.parseTree(ctx, string(list))
}

// parseTree reads the output of "git ls-tree -r -z".
func (r *Repo) parseTree(ctx context.Context, list string) (*Tree, error) {
	t := r.newTree(ctx)
	for line := range strings.SplitSeq(list, "\x00") {
		if line == "" {
			continue
		}
		head, name, _ := strings.Cut(line, "\t")
		fields := strings.Fields(head) // mode, type, object
		if len(fields) != 3 {
			return nil, fmt.Errorf("unexpected output from git ls-tree: %q", line)
		}
		t.add(name, fields[0], fields[2])
	}
	return t, nil
}

func (r *Repo) newTree(ctx context.Context) *Tree {
	return &Tree{repo: r, ctx: ctx, entries: map[string]*entry{".": {name: ".", kind: fs.ModeDir}}}
}

func (r *Repo) mergeBase(ctx context.Context, a, b string) (string, error) {
	first, errA := r.commit(ctx, a)
	second, errB := r.commit(ctx, b)
	if err := cmp.Or(errA, errB); err != nil {
		return "", err
	}
	out, err := r.git(ctx, "merge-base", first, second)
	if err != nil {
		return "", fmt.Errorf(`%s and %s have no common ancestor in this clone. If it is shallow, run "git fetch --unshallow"`, a, b)
	}
	return strings.TrimSpace(string(out)), nil
}

func (r *Repo) commit(ctx context.Context, rev string) (string, error) {
	if a, b, ok := strings.Cut(rev, "..."); ok {
		return r.mergeBase(ctx, cmp.Or(a, "HEAD"), cmp.Or(b, "HEAD"))
	}
	if rev == "" || strings.HasPrefix(rev, "-") || strings.ContainsAny(rev, "\x00\n") {
		return "", fmt.Errorf("%q is not a valid Git revision", rev)
	}
	out, err := r.git(ctx, "rev-parse", "--verify", "--quiet", rev+"^{commit}")
	if err == nil {
		return strings.TrimSpace(string(out)), nil
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	text := fmt.Sprintf("%q is not a revision in this Git repository", rev)
	if a, b, isRange := strings.Cut(rev, ".."); isRange {
		text += ". To compare from the merge base, use three dots: " + a + "..." + b
	} else if shallow, _ := r.git(ctx, "rev-parse", "--is-shallow-repository"); string(shallow) == "true\n" {
		fetch := shell.Join("git", "fetch", "--depth=1", "origin", strings.TrimPrefix(rev, "origin/"))
		text += `; the clone is shallow. Run "git fetch --unshallow", or run "` + fetch + `" and use FETCH_HEAD`
	} else if _, err := r.git(ctx, "rev-parse", "--verify", "--quiet", "origin/"+rev+"^{commit}"); err == nil {
		text += ". Did you mean origin/" + rev + "?"
	}
	return "", errors.New(text)
}
