package kustomize

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	"sigs.k8s.io/kustomize/api/types"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// With originAnnotations, Kustomize also records each transformer in each resource. For a base with 100 resources and 6 patches,
// that more than doubles the CPU time. A marker is an annotation that gives the same origin without that cost.
// If markers might give another result, the build uses originAnnotations. So does a build that fails, for its message.

// markerKey is the annotation. Its value is an index into markedFiles.origins.
const markerKey = "mesh-audit-origin-marker"

// replacesAnnotations matches a JSON patch that would remove a marker. It only avoids a second build.
var replacesAnnotations = regexp.MustCompile(`path[\\"': ]+/metadata(/annotations)?[^/\w]`)

type markedFiles struct {
	*requestFiles
	origins []string // keys of files
}

// buildWithMarkers reports false unless each resource ends with its marker, and has no copy of one.
func buildWithMarkers(r *request) (resources []builtResource, ok bool) {
	if len(r.Kustomizations) == 0 || slices.ContainsFunc(slices.Collect(maps.Values(r.Files)), replacesAnnotations.Match) {
		return nil, false
	}
	m := &markedFiles{requestFiles: newRequestFiles(maps.Clone(r.Files), "")}
	for _, key := range r.Kustomizations {
		if !m.markKustomization(key) {
			return nil, false
		}
	}
	built, err := kustomize(r, m.requestFiles)
	if err != nil {
		return nil, false
	}
	for _, resource := range built.Resources() {
		annotations := resource.GetAnnotations()
		index, err := strconv.ParseUint(annotations[markerKey], 10, 31)
		delete(annotations, markerKey)
		if err != nil || int(index) >= len(m.origins) || resource.SetAnnotations(annotations) != nil {
			return nil, false
		}
		next, textErr := convert(resource)
		next.Origin, err = slashpath.Rel(r.Dir, m.origins[index])
		if err != nil || textErr != nil || strings.Contains(next.Text, markerKey) {
			return nil, false
		}
		resources = append(resources, next)
	}
	return resources, true
}

func (m *markedFiles) newMarker(key string) string {
	m.origins = append(m.origins, key)
	return strconv.Itoa(len(m.origins) - 1)
}

// markKustomization makes a kustomization list marked copies of its resources. Patches and generators still read the originals.
func (m *markedFiles) markKustomization(key string) bool {
	var k types.Kustomization
	// Any other build metadata also records the transformers. The configuration of a generator plugin is an origin too.
	if json.Unmarshal(m.files[key], &k) != nil || len(k.BuildMetadata) > 1 || len(k.Generators) > 0 {
		return false
	}
	k.BuildMetadata = nil
	k.MetaData = &types.ObjectMeta{} // keeps a kustomization valid without entries
	for i, name := range k.Resources {
		file := slashpath.Join(slashpath.Dir(key), name)
		if m.dirs[file] {
			continue
		}
		text, exists := m.files[file]
		marked, ok := withMarker(text, m.newMarker(file))
		if !ok || !exists {
			return false
		}
		k.Resources[i] += markerKey
		m.files[file+markerKey] = marked
	}
	whole := kustomization{Kustomization: k}
	for _, generator := range whole.generators() {
		if generator.Behavior != types.BehaviorMerge.String() { // a merged resource keeps its origin
			marker := &types.GeneratorOptions{Annotations: map[string]string{markerKey: m.newMarker(key)}}
			generator.Options = types.MergeGlobalOptionsIntoLocal(generator.Options, marker)
		}
	}
	text, err := json.Marshal(whole.Kustomization)
	m.files[key] = text
	return err == nil
}

// withMarker adds a marker to each resource of a file. It edits the text, because encoding it again can change values.
func withMarker(text []byte, marker string) (marked []byte, ok bool) {
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	if bytes.ContainsAny(text, "\r\u0085\u2028\u2029\ufeff") { // they shift the parser's positions
		return nil, false
	}
	var objects []*yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, false
		}
		objects = appendObjects(objects, document.Content)
	}
	lines := strings.Split(string(text), "\n")
	for _, object := range slices.Backward(objects) { // an insertion moves the later columns
		at, entry := field(object, "metadata"), fmt.Sprintf("%q: %q", markerKey, marker)
		if !isLiteral(at) {
			return nil, false
		}
		if annotations := field(at, "annotations"); annotations != nil {
			at = annotations
		} else {
			entry = `"annotations": {` + entry + "}"
		}
		if !isLiteral(at) || !insertEntry(lines, at, entry) {
			return nil, false
		}
	}
	return []byte(strings.Join(lines, "\n")), true
}

// appendObjects omits empty documents, and replaces each List with its items.
func appendObjects(objects, nodes []*yaml.Node) []*yaml.Node {
	for _, node := range nodes {
		kind, items := field(node, "kind"), field(node, "items")
		if kind != nil && items != nil && strings.HasSuffix(kind.Value, "List") {
			objects = appendObjects(objects, items.Content)
		} else if node.Tag != "!!null" {
			objects = append(objects, node)
		}
	}
	return objects
}

func field(mapping *yaml.Node, name string) *yaml.Node {
	for i := 0; mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// isLiteral reports whether a node has no tag, and shares no entries with another node.
func isLiteral(node *yaml.Node) bool {
	return node != nil && node.Kind != yaml.AliasNode && node.Anchor == "" && node.Style&yaml.TaggedStyle == 0 && field(node, "<<") == nil
}

// insertEntry adds a first entry to a mapping, or to a null value.
func insertEntry(lines []string, at *yaml.Node, entry string) bool {
	if at.Line > len(lines) {
		return false
	}
	line := []rune(lines[at.Line-1])
	column := min(at.Column-1, len(line))
	before, after := string(line[:column]), string(line[column:])
	switch {
	case at.Tag == "!!null":
		after = " {" + entry + "} " + strings.TrimPrefix(after, at.Value)
	case at.Kind != yaml.MappingNode:
		return false
	case at.Style&yaml.FlowStyle != 0:
		after = "{" + entry + ", " + strings.TrimPrefix(after, "{")
	default:
		after = entry + "\n" + strings.Repeat(" ", column) + after
	}
	lines[at.Line-1] = before + after
	return true
}
