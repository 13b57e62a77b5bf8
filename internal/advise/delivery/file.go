package delivery

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// file is a YAML file as it is written. A file that does not exist is empty.
type file struct {
	name, path string
	watched    *userfile.Watched
	raw        []byte // as stored, in any encoding; nil if the file does not exist
	documents  []*document
	positions  map[source.ID]position
	err        error // the first problem with the file or one of its documents
}

// document is the text between two document markers.
type document struct {
	marker, text string // the marker precedes the text, and is empty for the first document
	value        any    // nil if it has only comments, or is not YAML
	manifests    []manifest
}

// manifest is a resource in a document, both as kubectl reads it and as it is written. A List has several.
type manifest struct {
	id     source.ID
	fields map[string]any
	node   *yaml.Node
	line   int
}

// documentMarker matches the start or end of a YAML document, and leaves a comment on the same line.
var documentMarker = regexp.MustCompile(`(?m)^(?:---|\.\.\.)(?:[ \t]*\n|[ \t]+|\z)`)

func readFile(name, path string) *file {
	f := &file{name: name, path: path, positions: map[source.ID]position{}}
	text, err := f.read()
	f.err = err
	markers := append([]string{""}, documentMarker.FindAllString(text, -1)...)
	start := result.Source{File: name, Line: 1}
	for i, text := range documentMarker.Split(text, -1) {
		start.Line += strings.Count(markers[i], "\n")
		d := &document{marker: markers[i], text: text}
		_, d.value, d.manifests, err = parseDocument(text)
		if err != nil && strings.Contains(text, "{{") {
			f.err = cmp.Or(f.err, fmt.Errorf("%s: %w", start, errTemplate))
		} else if err != nil {
			f.err = cmp.Or(f.err, fmt.Errorf("%s: in the document that starts here: %w", start, err))
		}
		for j := range d.manifests {
			d.manifests[j].line = start.Line + d.manifests[j].node.Line - 1
			f.positions[d.manifests[j].id] = position{i, j}
		}
		start.Line += strings.Count(text, "\n")
		f.documents = append(f.documents, d)
	}
	return f
}

func (f *file) read() (text string, err error) {
	f.watched, err = userfile.Watch(f.name)
	if err != nil {
		return "", err
	}
	f.raw, err = userfile.ReadRaw(nil, f.name, userfile.Config)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	decoded, err := userfile.Decode(f.raw)
	if err != nil {
		return "", fmt.Errorf("%s: %w", f.name, err)
	}
	return string(decoded), nil
}

func parseDocument(text string) (editor *yamledit.Document, value any, manifests []manifest, err error) {
	if source.CheckNesting("", []byte(text)) != nil {
		return nil, nil, nil, source.ErrTooDeep
	}
	if err := kyaml.Unmarshal([]byte(text), &value); err != nil {
		return nil, nil, nil, err
	}
	editor, err = yamledit.Parse(text)
	if err != nil {
		return nil, nil, nil, err
	}
	return editor, value, manifestsIn(value, editor.Root), nil
}

func manifestsIn(value any, node *yaml.Node) (out []manifest) {
	fields, _ := value.(map[string]any)
	items, isList := fields["items"].([]any)
	if !isList && fields["kind"] != nil {
		return []manifest{{id: idOf(fields), fields: fields, node: node}}
	}
	nodes := yamledit.Resolve(yamledit.Field(node, "items")).Content
	for i := range min(len(items), len(nodes)) {
		out = append(out, manifestsIn(items[i], nodes[i])...)
	}
	return out
}

func idOf(fields map[string]any) source.ID {
	text := func(from map[string]any, key string) string {
		value, _ := from[key].(string)
		return value
	}
	group, _, hasGroup := strings.Cut(text(fields, "apiVersion"), "/")
	if !hasGroup {
		group = ""
	}
	metadata := fieldsAt(fields, "metadata")
	return source.ID{Group: group, Kind: text(fields, "kind"), Namespace: text(metadata, "namespace"), Name: text(metadata, "name")}
}

// fieldsAt returns nil if the value of a key is not a mapping.
func fieldsAt(value any, key string) map[string]any {
	fields, _ := value.(map[string]any)
	inner, _ := fields[key].(map[string]any)
	return inner
}

func (f *file) hasResources() bool {
	return slices.ContainsFunc(f.documents, func(d *document) bool { return d.value != nil })
}

// isTemplate reports a file of a chart that has a template action, even if it is also valid YAML.
func (f *file) isTemplate() bool {
	return len(inputsFor(f.path)) > 1 && bytes.Contains(f.raw, []byte("{{"))
}

// cannotAppend explains why the file takes no new document, or returns "".
func (f *file) cannotAppend() string {
	switch {
	case f.err != nil:
		return f.err.Error() + "."
	case json.Valid([]byte(f.documents[0].text)):
		return f.name + " is JSON. Convert it to YAML."
	case slices.ContainsFunc(f.documents, func(d *document) bool { return d.value != nil && len(d.manifests) == 0 }):
		return f.name + " is not a manifest."
	}
	return ""
}

// validateSidecars checks a target file, which must have valid Sidecars or nothing.
func (f *file) validateSidecars() error {
	if f.err != nil {
		return f.err
	}
	lines := map[source.ID]int{}
	for _, d := range f.documents {
		for _, m := range filter(d.manifests, func(m manifest) bool { return isSidecar(m.id) }) {
			at := result.Source{File: f.name, Line: m.line}
			text, _ := json.Marshal(m.fields) // the fields came from JSON
			if _, err := decodeSidecar(&source.Document{Text: text}); err != nil {
				return fmt.Errorf("%s: %w", at, err)
			}
			if first, isRepeated := lines[m.id]; isRepeated {
				return fmt.Errorf("%s: Sidecar %s is also on line %d. Remove one of them", at, m.id.Name, first)
			}
			lines[m.id] = m.line
		}
	}
	hasLogSettings := slices.ContainsFunc(slices.Collect(maps.Keys(f.positions)), isTelemetry)
	if f.hasResources() && len(lines) == 0 && !hasLogSettings {
		return fmt.Errorf("%s has other content, but no Sidecar. Specify a file of Sidecars, a directory or a new file", f.name)
	}
	return nil
}

// position locates a manifest in a file.
type position struct{ document, manifest int }

func (f *file) at(p position) *manifest { return &f.documents[p.document].manifests[p.manifest] }

// find returns the manifest that an object was rendered from. Helm and Kustomize do not always show its line.
func (f *file) find(o *object) (found position, ok bool) {
	if at, isLiteral := f.positions[o.document.ID]; isLiteral {
		return at, true
	}
	var exact, similar []position
	for i, d := range f.documents {
		for j := range d.manifests {
			m := &d.manifests[j]
			switch {
			case m.id.Kind != o.id.Kind || m.id.Group != o.id.Group || !mightRenderAs(m.id.Name, o.document.Name):
			case m.line == o.document.Source.Line:
				exact = append(exact, position{i, j})
			default:
				similar = append(similar, position{i, j})
			}
		}
	}
	for _, candidates := range [][]position{exact, similar} {
		if len(candidates) == 1 {
			return candidates[0], true
		}
	}
	return position{}, false
}
