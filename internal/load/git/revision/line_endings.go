package revision

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
)

// lineEndings undoes the conversion to CRLF that core.autocrlf and .gitattributes request for a checkout.
type lineEndings struct {
	repo     *Repo
	ctx      context.Context //nolint:containedctx // fs.FS has no place for one
	index    func() *Tree
	modified func() []string // sorted
}

func newLineEndings(ctx context.Context, repo *Repo, index func() *Tree) *lineEndings {
	modified := sync.OnceValue(func() []string {
		list, _ := repo.git(ctx, "ls-files", "-z", "--modified", "--full-name", ":/") // it has already listed the index
		return slices.Sorted(strings.SplitSeq(string(list), "\x00"))
	})
	return &lineEndings{repo: repo, ctx: ctx, index: index, modified: modified}
}

func toLF(data []byte) []byte { return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")) }

// asCommitted returns the content of a file with the line endings that a commit would have.
func (e *lineEndings) asCommitted(name string, data []byte) []byte {
	isBinary := bytes.IndexByte(data, 0) >= 0
	if isBinary || !bytes.Contains(data, []byte("\r\n")) {
		return data
	}
	staged, err := e.index().ReadFile(name)
	_, isModified := slices.BinarySearch(e.modified(), name)
	switch {
	case err == nil && !isModified && bytes.Equal(toLF(staged), toLF(data)):
		return staged
	case e.isConverted(name):
		return toLF(data)
	}
	return data
}

// isConverted applies the rules of gitattributes(5) to a file that is edited or new.
func (e *lineEndings) isConverted(name string) bool {
	out, _ := e.repo.git(e.ctx, "ls-files", "-z", "--eol", "--cached", "--others", "--", ":(top,literal)"+name)
	description, _, isListed := strings.Cut(string(out), "\t") // not in a submodule or below a link
	has := func(fields ...string) bool {
		return slices.ContainsFunc(strings.Fields(description), func(field string) bool { return slices.Contains(fields, field) })
	}
	switch {
	case has("attr/text"):
		return true
	case !isListed, has("attr/-text", "w/-text", "i/crlf", "i/mixed"):
		return false
	case has("attr/text=auto"):
		return true
	}
	return slices.Contains([]string{"true", "input"}, e.repo.setting(e.ctx, "core.autocrlf"))
}
