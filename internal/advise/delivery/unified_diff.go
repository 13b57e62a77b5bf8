package delivery

import (
	"path"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const showsCredential = "it would show a credential in the lines around the edit"

func (pl *placer) fromTop(name string) string {
	relative, _ := slashpath.Rel(pl.top().Key(), name) // both are absolute
	return relative
}

// unifiedDiff returns the drafts as a patch for git apply. It records a failure for each draft that a report must not show.
// The patch has no "diff --git" lines. With them, Git would silently skip the files outside the current directory.
func (s *stage) unifiedDiff() string {
	var patch strings.Builder
	for _, d := range s.sorted() {
		name := s.fromTop(d.path)
		old := "a/" + name
		if d.raw == nil {
			old = "/dev/null"
		}
		_, hunks, isChanged := strings.Cut(string(diff.Diff("", d.raw, "", d.content)), "\n@@")
		isText := utf8.ValidString(name+hunks) && !strings.ContainsAny(hunks, "\x00\x1b") && !strings.ContainsAny(name, "\x1b\t\r\n")
		switch {
		case !isChanged, !isText, !filepath.IsLocal(name), s.local.Contains(d.path):
			s.failures.add("A patch cannot express the edit.", d.placements...)
		case s.hasCredential(d, hunks):
			s.failures.add(showsCredential, d.placements...)
		}
		patch.WriteString("--- " + old + "\n+++ b/" + name + "\n@@" + hunks)
	}
	return patch.String()
}

func (s *stage) hasCredential(d *draft, hunks string) bool {
	masker := snapshot.NewMasker()
	masker.Granted = s.options.Mesh.AllCredentials()
	for _, doc := range d.documents {
		hasSchema := len(doc.manifests) > 0 || kustomize.IsFileName(path.Base(d.path))
		masker.Remember(doc.value, !hasSchema)
	}
	return masker.IsInExcerpt(hunks) || s.secrets.VariableIn(hunks) != ""
}
