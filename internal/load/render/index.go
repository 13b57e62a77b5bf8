package render

import (
	"encoding/base64"
	"maps"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// index holds the resources that controllers refer to: ConfigMaps, Secrets and Flux sources.
// Lookups can run concurrently, but not while resources are added.
type index struct {
	files  []*entry // parsed by the first lookup
	parse  sync.Once
	byKind map[string][]indexed
}

type indexed struct {
	source.Document
	entry *entry
}

func (x *index) addFiles(entries []*entry) { x.files = entries }

func (x *index) add(e *entry, docs []source.Document) {
	if x.byKind == nil {
		x.byKind = map[string][]indexed{}
	}
	for _, doc := range docs {
		if doc.Kind == "ConfigMap" || doc.Kind == "Secret" || doc.Kind == "ResourceSetInputProvider" || strings.HasPrefix(doc.Group, "source.") {
			x.byKind[doc.Kind] = append(x.byKind[doc.Kind], indexed{doc, e})
		}
	}
}

func (x *index) all(kind string) []indexed {
	x.parse.Do(func() {
		for _, e := range x.files {
			x.add(e, e.documents("ConfigMap", "Secret", "fluxcd.io/", "ResourceSetInputProvider"))
		}
	})
	return x.byKind[kind]
}

// find returns the resource that has the data for a name, or nil. The Flux Operator replaces the data of a ConfigMap or Secret
// with that of the original in its copyFrom annotation.
func (x *index) find(from *step, kind, namespace, name string) *source.Document {
	for range maxDepth {
		found, isCopy := x.closest(from, kind, namespace, name), false
		if found != nil {
			namespace, name, isCopy = strings.Cut(annotation(found, fluxOperatorGroup+"/copyFrom"), "/")
		}
		if !isCopy {
			return found
		}
	}
	return nil // the copies form a cycle
}

// closest returns nil if nothing matches. Among several matches, it prefers the exact namespace, then the resource whose
// entry is closest to the step's, because each cluster can have its own version, and then the one rendered last.
func (x *index) closest(from *step, kind, namespace, name string) (found *source.Document) {
	best, candidates := -1, x.all(kind)
	for i := range candidates {
		c := &candidates[i]
		if c.Name != name || c.Namespace != namespace && c.Namespace != "" {
			continue
		}
		score := 0
		for score < min(len(c.entry.key), len(from.entry.key)) && c.entry.key[score] == from.entry.key[score] {
			score++
		}
		if c.Namespace == namespace {
			score += len(from.entry.key)
		}
		if score >= best {
			best, found = score, &c.Document
		}
	}
	return found
}

// lookup also considers resources that are in the repository but that no controller has deployed.
func (s *step) lookup(kind, namespace, name string) *source.Document {
	if found := s.known.find(s, kind, namespace, name); found != nil {
		return found
	}
	return s.candidates.find(s, kind, namespace, name)
}

// dataOf returns the data of a ConfigMap or Secret. It is nil if the resource is missing or invalid.
func dataOf(doc *source.Document) map[string]string {
	var resource struct{ Data, StringData map[string]string }
	if doc == nil || doc.Decode(&resource) != nil {
		return nil
	}
	out := map[string]string{}
	for key, value := range resource.Data {
		if decoded, err := base64.StdEncoding.DecodeString(value); err == nil && doc.Kind == "Secret" {
			value = string(decoded)
		}
		out[key] = value
	}
	maps.Copy(out, resource.StringData)
	return out
}

// isEncrypted reports a value that SOPS has encrypted, in whole or in part.
func isEncrypted(value string) bool { return strings.Contains(value, "ENC[AES256_GCM,") }
