package revision

import (
	"context"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Changed returns the tracked files that differ between two revisions, from the repository's root.
// An empty head means the working tree. It returns nothing if Git cannot compare them.
func (r *Repo) Changed(ctx context.Context, base, head string) []string {
	commits, err := r.commits(ctx, base, head)
	if err != nil {
		return nil
	}
	out, _ := r.git(ctx, append([]string{"diff", "--name-only", "--no-renames", "--no-relative", "-z"}, commits...)...)
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
}

// commits resolves the revisions that are not empty.
func (r *Repo) commits(ctx context.Context, revisions ...string) (commits []string, err error) {
	for _, rev := range revisions {
		if rev != "" {
			commit, err := r.commit(ctx, rev)
			if err != nil {
				return nil, err
			}
			commits = append(commits, commit)
		}
	}
	return commits, nil
}

// EarlierVersions yields the commits that changed some files, newest first. Each comes with the tree of rev in which those files
// are as they were before that commit. The name of a directory stands for the files directly in it.
// The commit is "" if it is the first of the history, so that the tree lacks the files.
// It stops where a shallow clone ends. The caller must close each tree.
func (r *Repo) EarlierVersions(ctx context.Context, rev string, names []string, limit int) iter.Seq2[string, *Tree] {
	return func(yield func(string, *Tree) bool) {
		tip, err := r.commit(ctx, rev)
		if err != nil {
			return
		}
		args := []string{"log", "--first-parent", "--no-show-signature", "--format=%H", "-n", strconv.Itoa(limit), tip, "--"}
		for _, name := range names {
			args = append(args, ":(top,literal)"+strings.TrimSuffix(name, "."))
		}
		isNamed := func(name string) bool { return slices.Contains(names, name) || slices.Contains(names, path.Dir(name)) }
		log, _ := r.git(ctx, args...) // no history is the same as no earlier version
		others, err := r.listFiles(ctx, tip, func(name string) bool { return !isNamed(name) })
		for commit := range strings.FieldsSeq(string(log)) {
			earlier, missing := r.listFiles(ctx, commit+"^", isNamed)
			if err != nil || missing != nil && r.isShallow(ctx) { // otherwise, it is the first commit
				return
			}
			if missing != nil {
				commit = ""
			}
			tree, err := r.parseTree(ctx, others+earlier)
			if err != nil || !yield(commit, tree) {
				return
			}
		}
	}
}

// listFiles returns the lines of "git ls-tree -r -z" for some of a commit's files.
func (r *Repo) listFiles(ctx context.Context, commit string, keep func(name string) bool) (string, error) {
	list, err := r.git(ctx, "ls-tree", "-r", "-z", "--full-tree", commit)
	var out strings.Builder
	for line := range strings.SplitAfterSeq(string(list), "\x00") {
		if _, name, _ := strings.Cut(line, "\t"); keep(strings.TrimSuffix(name, "\x00")) {
			out.WriteString(line)
		}
	}
	return out.String(), err
}

func (r *Repo) isShallow(ctx context.Context) bool {
	answer, _ := r.git(ctx, "rev-parse", "--is-shallow-repository")
	return string(answer) != "false\n"
}
