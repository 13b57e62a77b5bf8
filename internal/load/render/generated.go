package render

import (
	"bytes"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// addGenerated adds the output of --render as the last file. If the command fails in the base, the file is only unreadable,
// so that the change that adds or repairs the generator can be accepted.
func (r *run) addGenerated(ctx context.Context) error {
	if r.Generator.Command == "" {
		return nil
	}
	output, err := r.Generator.Output(ctx)
	if err != nil && !r.MayBeBroken {
		return err
	}
	at := source.Open(r.Tree, generator.OutputName)
	e := r.add(fileEntry, at, at.Dir())
	e.named = true
	e.data, e.err = output, err
	r.out.Summary.output = output
	return nil
}

// feedsGenerator reports whether the output of --render accounts for a changed file. The command does not list the files that it reads,
// but a manifest that changes without any effect on the output is probably not one of them.
func (c *Change) feedsGenerator(name string) bool {
	return c.Head.output != nil && (!IsManifestName(name) || !bytes.Equal(c.Base.output, c.Head.output))
}

var sourceComment = regexp.MustCompile(`^# Source: (\S.*)`)

// GeneratedFrom returns the template of each line in the output of --render, starting with line 1. It reads the comments
// that "helm template" writes at the start of a document. Without such a comment, the name is empty.
func (s *Summary) GeneratedFrom() (templates []string) {
	name := ""
	for line := range bytes.Lines(s.output) {
		if bytes.HasPrefix(line, []byte("---")) {
			name = ""
		} else if match := sourceComment.FindSubmatch(line); match != nil {
			name = string(bytes.TrimSpace(match[1]))
		}
		templates = append(templates, name)
	}
	return templates
}

// FilesAddedTo returns the plain files with resources that another revision lacks.
func (s *Summary) FilesAddedTo(base *Summary) []string {
	files := map[string]bool{}
	for id, definitions := range s.Definitions {
		name := definitions[len(definitions)-1].Source.File
		// Charts are omitted, because Git usually ignores their downloaded dependencies.
		if base.Definitions[id] == nil && IsManifestName(name) && !strings.Contains(name, "templates/") {
			files[name] = true
		}
	}
	return slices.Sorted(maps.Keys(files))
}
