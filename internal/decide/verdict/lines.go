package verdict

import (
	"context"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
)

// locateEdits finds the first edit of each changed resource, if the working tree is compared with a Git revision.
// Errors only leave the line unknown, because loading has already reported them.
func locateEdits(ctx context.Context, c comparison) {
	d := c.report
	if base, _ := c.Sides.Revisions(); base == "" || c.Sides.Head != "" || len(d.Inputs) == 0 {
		return
	}
	repo, err := revision.Open(ctx, ".")
	if err != nil {
		return
	}
	top, _ := repo.Top()
	files := map[string][]string{}
	for i := range d.Inputs {
		in := &d.Inputs[i]
		at := in.Head.Source
		if len(in.Fields) == 0 || at.Line == 0 {
			continue
		}
		if files[at.File] == nil {
			text, _ := userfile.Read(slashpath.Join(top, at.File), userfile.Config)
			files[at.File] = strings.Split(string(text), "\n")
		}
		lines := files[at.File]
		if line := editedLine(lines[min(at.Line-1, len(lines)):], in.Head.Kind, in.Fields[0].Path); line > 0 {
			in.EditedLine = at.Line + line - 1
		}
	}
}

// editedLine returns the line of a field in the first document, or 0 if that is not a manifest of the kind.
func editedLine(lines []string, kind, field string) int {
	if end := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "---") }); end >= 0 {
		lines = lines[:end]
	}
	document := strings.Join(lines, "\n")
	kind, _, _ = strings.Cut(kind, ".")
	if at := yamltext.FieldLine(document, "kind"); at == 0 || at > len(lines) || !strings.Contains(lines[at-1], kind) {
		return 0
	}
	return yamltext.FieldLine(document, field)
}
