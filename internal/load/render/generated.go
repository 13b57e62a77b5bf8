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
// so the output must show each changed document of the file.
func (c *Change) feedsGenerator(e fileEdit) bool {
	return c.mayAffectOutput(e.after.Base()) && c.outsideEditOf(e).isSettled()
}

// mayAffectOutput is false for a manifest that changes without any effect on the output. A program can be refactored.
func (c *Change) mayAffectOutput(name string) bool {
	return c.Head.output != nil && (!IsManifestName(name) || !bytes.Equal(c.Base.output, c.Head.output))
}

// printedDocuments has the names of the resources in the output of --render, by kind.
type printedDocuments struct {
	all, changed map[string][]string
	digests      map[string]bool
}

func (c *Change) printed() *printedDocuments {
	if c.outside.printed != nil {
		return c.outside.printed
	}
	before, after := documentsIn(c.Base.output), documentsIn(c.Head.output)
	p := &printedDocuments{all: map[string][]string{}, changed: map[string][]string{}, digests: map[string]bool{}}
	for _, doc := range after {
		p.all[doc.id.Kind] = append(p.all[doc.id.Kind], doc.id.Name)
		p.digests[doc.digest] = true
	}
	removed, added := changedDocuments(before, after)
	for _, doc := range slices.Concat(removed, added) {
		p.changed[doc.id.Kind] = append(p.changed[doc.id.Kind], doc.id.Name)
	}
	c.outside.printed = p
	return p
}

// isPrinted reports whether the output of --render shows the change of a document. The command can add a prefix or suffix to its name.
func (c *Change) isPrinted(doc document, isInNewFile bool) bool {
	isWithoutEffect := isInNewFile && bytes.Equal(c.Base.output, c.Head.output)
	if c.Head.output == nil || doc.id.Kind == "" || isWithoutEffect {
		return c.mayAffectOutput(doc.file)
	}
	mayBeDocument := func(name string) bool {
		return !literalName.MatchString(doc.id.Name) || strings.Contains("-"+name+"-", "-"+doc.id.Name+"-")
	}
	output := c.printed()
	if output.digests[doc.digest] || slices.ContainsFunc(output.changed[doc.id.Kind], mayBeDocument) {
		return true
	}
	mayKeepOutput := doc.form != asManifest // as a refactored template does
	return mayKeepOutput && slices.ContainsFunc(output.all[doc.id.Kind], mayBeDocument)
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
