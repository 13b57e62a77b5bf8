package source

import (
	"bytes"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
)

var (
	crdKind   = textscan.MustCompile(`(?m)^kind: *["']?CustomResourceDefinition["']?\s*$`)
	schemaKey = []byte("openAPIV3Schema:")
)

// DropSchemas empties the schemas of the CustomResourceDefinitions in a text. The analysis does not use them.
// It works on lines, because parsing the schemas is the cost to avoid.
func DropSchemas(text []byte) (out []byte) {
	if !bytes.Contains(text, schemaKey) {
		return text
	}
	for len(text) > 0 {
		doc := text
		if end := bytes.Index(text, []byte("\n---")); end >= 0 {
			doc = text[:end+1]
		}
		text = text[len(doc):]
		if !crdKind.Match(doc) {
			out = append(out, doc...)
			continue
		}
		schemaIndent := -1
		for line := range bytes.Lines(doc) {
			content := bytes.TrimSpace(line)
			indent := len(line) - len(bytes.TrimLeft(line, " "))
			switch {
			case schemaIndent >= 0 && (indent > schemaIndent || len(content) == 0 || content[0] == '#'):
			case bytes.Equal(content, schemaKey):
				schemaIndent = indent
				out = append(append(out, line[:indent+len(schemaKey)]...), " {}\n"...)
			default:
				schemaIndent = -1
				out = append(out, line...)
			}
		}
	}
	return out
}
