package kustomize

import (
	"bytes"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// withoutSchemas returns a file with empty schemas in its CustomResourceDefinitions.
// The analysis does not use schemas, and Kustomize can spend most of a build on copying them.
func (p *plan) withoutSchemas(key string, text []byte) []byte {
	small := source.DropSchemas(text)
	if bytes.Equal(small, text) {
		return text
	}
	if p.withSchemas == nil {
		p.withSchemas = map[string][]byte{}
	}
	p.withSchemas[key] = text
	return small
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
