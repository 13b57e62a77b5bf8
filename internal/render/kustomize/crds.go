package kustomize

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

var (
	crdKind   = regexp.MustCompile(`(?m)^kind: *["']?CustomResourceDefinition["']?\s*$`)
	schemaKey = []byte("openAPIV3Schema:")
)

// withoutSchemas returns a file with empty schemas in its CustomResourceDefinitions.
// The analysis does not use schemas, and Kustomize can spend most of a build on copying them.
func (p *plan) withoutSchemas(key string, text []byte) []byte {
	if !bytes.Contains(text, schemaKey) {
		return text
	}
	if p.withSchemas == nil {
		p.withSchemas = map[string][]byte{}
	}
	p.withSchemas[key] = text
	return dropSchemas(text)
}

// restorePatchedSchemas restores the files below a kustomization with a JSON patch for a schema.
func (p *plan) restorePatchedSchemas(k *kustomization) {
	for _, patch := range slices.Concat(k.Patches, k.PatchesJson6902) {
		if strings.Contains(patch.Patch+string(p.files[k.file.Dir().Join(patch.Path).Key()]), "/openAPIV3Schema") {
			p.restoreSchemas(k.file.Dir().Key() + "/")
		}
	}
}

// restoreSchemas restores the files whose keys have the prefix, and reports whether there were any.
// A failed build restores all files, in case it needs a schema in another way.
func (p *plan) restoreSchemas(prefix string) (changed bool) {
	for key, text := range p.withSchemas {
		if strings.HasPrefix(key, prefix) {
			p.files[key], changed = text, true
			delete(p.withSchemas, key)
			delete(p.parsed, key)
		}
	}
	return changed
}

// dropSchemas works on lines, because parsing the schemas is the cost to avoid.
func dropSchemas(text []byte) (out []byte) {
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
