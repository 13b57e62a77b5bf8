package suggest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/validation"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
	"github.com/mesh-audit/mesh-audit/internal/shared/yamledit"
)

// file is a manifest file that --update can edit.
type file struct {
	name      string
	watched   *userfile.Watched
	raw       []byte // as stored, in any encoding; nil if the file does not exist
	text      string
	documents []*document // at least one, after parse
	// namespace is set if Helm, Kustomize or a variable supplies it.
	namespace string
	rendered  map[snapshot.Key]bool // the Sidecars that the input read from this file
}

// document is the text between two document markers.
type document struct {
	marker, text string // the marker precedes the text, and is empty for the first document
	sidecars     []sidecar
	hasResources bool
	hasKind      bool // it is a Kubernetes resource
}

// documentMarker matches the start or end of a YAML document, and leaves a comment on the same line.
var documentMarker = regexp.MustCompile(`(?m)^(?:---|\.\.\.)(?:[ \t]*\n|[ \t]+|\z)`)

const editByHand = "Replace --update with -o yaml, and copy the hosts by hand"

// readFile treats a file that does not exist as empty.
func readFile(name string) (*file, error) {
	watched, err := userfile.Watch(name)
	if err != nil {
		return nil, err
	}
	raw, err := userfile.ReadRaw(nil, name, userfile.Config)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	decoded, err := userfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &file{name: name, watched: watched, raw: raw, text: string(decoded)}, nil
}

func (f *file) parse() error {
	markers := append([]string{""}, documentMarker.FindAllString(f.text, -1)...)
	source := result.Source{File: f.name, Line: 1}
	var documents []*document
	for i, text := range documentMarker.Split(f.text, -1) {
		source.Line += strings.Count(markers[i], "\n")
		d := &document{marker: markers[i], text: text}
		switch err := d.decode(source); {
		case err != nil && strings.Contains(text, "{{"):
			return fmt.Errorf("%s: this template cannot be edited as YAML. %s", source, editByHand)
		case err != nil:
			return fmt.Errorf("%s: in the document that starts here: %w", source, err)
		}
		source.Line += strings.Count(text, "\n")
		documents = append(documents, d)
	}
	f.documents = documents
	return nil
}

func (f *file) hasResources() bool {
	return slices.ContainsFunc(f.documents, func(d *document) bool { return d.hasResources })
}

func (f *file) sidecars() (list []*sidecar) {
	for _, d := range f.documents {
		for i := range d.sidecars {
			list = append(list, &d.sidecars[i])
		}
	}
	return list
}

// manifest is one resource, both as kubectl reads it and as it is written.
type manifest struct {
	fields map[string]any
	node   *yaml.Node
}

// parseDocument returns a document's value, and the Sidecars in that value.
func parseDocument(text string) (editor *yamledit.Document, value any, sidecars []manifest, err error) {
	if err := kyaml.Unmarshal([]byte(text), &value); err != nil {
		return nil, nil, nil, err
	}
	editor, err = yamledit.Parse(text)
	if err != nil {
		return nil, nil, nil, err
	}
	return editor, value, sidecarManifests(value, editor.Root), nil
}

func sidecarManifests(value any, node *yaml.Node) (out []manifest) {
	fields, _ := value.(map[string]any)
	if fields["kind"] == "Sidecar" && strings.HasPrefix(fmt.Sprint(fields["apiVersion"]), networkingv1.GroupName+"/") {
		return []manifest{{fields, node}}
	}
	items, _ := fields["items"].([]any) // of a List
	nodes := yamledit.Resolve(yamledit.Field(node, "items")).Content
	for i := range min(len(items), len(nodes)) {
		out = append(out, sidecarManifests(items[i], nodes[i])...)
	}
	return out
}

func (d *document) decode(start result.Source) error {
	_, value, manifests, err := parseDocument(d.text)
	if err != nil {
		return err
	}
	fields, _ := value.(map[string]any)
	d.hasResources = value != nil
	d.hasKind = fields["kind"] != nil
	for _, m := range manifests {
		s := &networkingv1.Sidecar{}
		text, err := json.Marshal(m.fields)
		if err != nil {
			return err
		}
		if err := json.Unmarshal(text, s); err != nil {
			return fmt.Errorf("invalid Sidecar: %w", err)
		}
		if problems := validation.Object(s); len(problems) > 0 {
			return fmt.Errorf("invalid Sidecar %s: %s", s.Name, problems[0])
		}
		source := result.Source{File: start.File, Line: start.Line + m.node.Line - 1}
		meta := snapshot.Meta{Kind: s.Kind, Namespace: s.Namespace, Name: s.Name, Labels: s.Labels, Annotations: s.Annotations, Source: source}
		d.sidecars = append(d.sidecars, sidecar{Meta: meta, Spec: &s.Spec})
	}
	return nil
}
