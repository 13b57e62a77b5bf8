package source

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/memo"
)

// ID identifies a Kubernetes resource.
type ID struct{ Group, Kind, Namespace, Name string }

// String returns the kind, namespace and name.
func (id ID) String() string {
	return id.Kind + " " + strings.TrimPrefix(id.Namespace+"/"+id.Name, "/")
}

// ConfiguresTraffic reports whether the resource is a route, a policy or a Service.
func (id ID) ConfiguresTraffic() bool {
	return strings.HasSuffix(id.Group, ".istio.io") || strings.HasSuffix(id.Group, "networking.k8s.io") ||
		id.Group == "" && id.Kind == "Service"
}

// Document is one YAML document. Its ID is zero if it is invalid or is not a resource.
type Document struct {
	ID
	Text   []byte
	Source result.Source // the location that the user edits
	// Template is the location of a chart's template, if Source points to the edited values instead.
	Template result.Source
	// Verbatim reports that Text appears in the file exactly as it is, starting at Source.Line.
	Verbatim bool
	Guessed  bool // rendered with a chart's default values or with placeholders
	Invalid  bool // not a single valid YAML document
	Deployer Deployer
	// ManagedBy is the GitOps resource or Helm release that deploys the document, or nil.
	ManagedBy *result.Ref
	// Unsubstituted is Text before its variables were replaced. It is nil if that changed nothing.
	Unsubstituted []byte
}

// Deployer is the evidence that a document is deployed, from the weakest to the strongest.
type Deployer int

// The kinds of evidence.
const (
	Directory  Deployer = iota // its file was found in a directory
	Build                      // a kustomization or chart in a directory produces it
	Controller                 // Flux or Argo CD deploys it
	Named                      // the user named its file, kustomization or chart
)

// Ref names the resource in a report.
func (d *Document) Ref() result.Ref {
	return result.Ref{Kind: strings.TrimSuffix(d.Kind+"."+d.Group, "."), Namespace: d.Namespace, Name: d.Name, Source: d.Source}
}

// Decode fills a value that has JSON field names, as the Kubernetes tools do.
func (d *Document) Decode(into any) error {
	converted := toJSON(d.Text)
	if converted.isTooDeep {
		return ErrTooDeep
	}
	if json.Unmarshal(converted.text, into) == nil {
		return nil
	}
	return sigsyaml.Unmarshal(d.Text, into) // it also accepts a number or Boolean for a string
}

type jsonDocument struct {
	text      []byte // nil if the YAML is invalid
	isTooDeep bool
}

var toJSON = memo.Func(func(text []byte) jsonDocument {
	if CheckNesting("", text) != nil {
		return jsonDocument{isTooDeep: true}
	}
	converted, _ := sigsyaml.YAMLToJSON(text) // Decode reports the error
	return jsonDocument{text: converted}
})

// Split returns the documents of a text. A List is replaced by its items.
func Split(file string, text []byte) []Document {
	var out []Document
	for _, doc := range Cut(file, text) {
		out = append(out, doc.Identify()...)
	}
	return out
}

// Cut splits a text at document markers without parsing it, and drops leading comments.
func Cut(file string, text []byte) []Document {
	var out []Document
	start, startLine, offset, number := -1, 0, 0, 0
	end := func() {
		if start >= 0 {
			out = append(out, Document{Text: text[start:offset:offset], Source: result.Source{File: file, Line: startLine}, Verbatim: true})
		}
		start = -1
	}
	for line := range bytes.Lines(text) {
		number++
		content := line
		if (bytes.HasPrefix(line, []byte("---")) || bytes.HasPrefix(line, []byte("..."))) && (len(line) == 3 || line[3] <= ' ') {
			end()
			content = line[3:]
		}
		if content = bytes.TrimSpace(content); start < 0 && len(content) > 0 && content[0] != '#' && line[0] != '%' {
			start, startLine = offset, number
		}
		offset += len(line)
	}
	end()
	return out
}

// Identify parses the document and returns it with its ID, or returns its items if it is a List.
func (d Document) Identify() []Document {
	parsed := outlineOf(d.Text)
	d.ID, d.Invalid = parsed.id, parsed.isInvalid
	var list struct{ Items []json.RawMessage }
	if d.Kind != "List" || d.Decode(&list) != nil || len(list.Items) != len(parsed.items) {
		return []Document{d}
	}
	out := make([]Document, len(parsed.items))
	for i, item := range parsed.items {
		out[i] = Document{ID: item.id, Text: list.Items[i], Source: d.Source}
		if d.Verbatim {
			out[i].Source.Line += item.line - 1
		}
	}
	return out
}

// outline is the part of a parsed document, or of a List's item, that identifies it.
type outline struct {
	id        ID
	isInvalid bool
	line      int // of an item, within its document
	items     []outline
}

var outlineOf = memo.Func(func(text []byte) (out outline) {
	var root yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	out.isInvalid = decoder.Decode(&root) != nil || !errors.Is(decoder.Decode(&yaml.Node{}), io.EOF)
	if out.isInvalid || len(root.Content) == 0 {
		return out
	}
	out.id = idOf(root.Content[0])
	for _, item := range field(root.Content[0], "items").Content {
		out.items = append(out.items, outline{id: idOf(item), line: item.Line})
	}
	return out
})

func idOf(node *yaml.Node) ID {
	group, _, hasGroup := strings.Cut(field(node, "apiVersion").Value, "/")
	if !hasGroup {
		group = ""
	}
	metadata := field(node, "metadata")
	return ID{group, field(node, "kind").Value, field(metadata, "namespace").Value, field(metadata, "name").Value}
}

// field returns the value of a key, or an empty node. As in kubectl, the last of several equal keys wins.
func field(node *yaml.Node, key string) *yaml.Node {
	for i := len(node.Content) - 2; node.Kind == yaml.MappingNode && i >= 0; i -= 2 {
		if value := node.Content[i+1]; node.Content[i].Value == key && value.Tag != "!!null" {
			if value.Alias != nil {
				return value.Alias
			}
			return value
		}
	}
	return &yaml.Node{}
}

// Digest returns a hash of the JSON encoding of the values.
func Digest(values ...any) string {
	hash := sha256.New()
	if err := json.NewEncoder(hash).Encode(values); err != nil {
		fmt.Fprint(hash, values...)
	}
	return hex.EncodeToString(hash.Sum(nil))
}
