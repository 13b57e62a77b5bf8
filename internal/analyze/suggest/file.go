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
	"google.golang.org/protobuf/proto"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/validation"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
	"github.com/mesh-audit/mesh-audit/internal/shared/yamledit"
)

// File is the file of Sidecars that --update maintains.
type File struct {
	name      string
	watched   *userfile.Watched
	raw       []byte      // as stored, in any encoding
	documents []*document // at least one
	sidecars  map[snapshot.Key]*sidecar
}

// document is the text between two document markers.
type document struct {
	marker, text string // the marker precedes the text, and is empty for the first document
	sidecars     []sidecar
	hasResources bool
}

// documentMarker matches the start or end of a YAML document, and leaves a comment on the same line.
var documentMarker = regexp.MustCompile(`(?m)^(?:---|\.\.\.)(?:[ \t]*\n|[ \t]+|\z)`)

// ReadFile reads a file of Sidecars. A file that does not exist is empty.
func ReadFile(name string) (*File, error) {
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
	f := &File{name: name, watched: watched, raw: raw, sidecars: map[snapshot.Key]*sidecar{}}
	markers := append([]string{""}, documentMarker.FindAllString(string(decoded), -1)...)
	source := result.Source{File: name, Line: 1}
	hasResources, hasSidecars := false, false
	for i, text := range documentMarker.Split(string(decoded), -1) {
		source.Line += strings.Count(markers[i], "\n")
		d := &document{marker: markers[i], text: text}
		if err := d.decode(source); err != nil {
			return nil, fmt.Errorf("%s: in the document that starts here: %w", source, err)
		}
		source.Line += strings.Count(text, "\n")
		f.documents = append(f.documents, d)
		hasResources = hasResources || d.hasResources
		hasSidecars = hasSidecars || len(d.sidecars) > 0
	}
	if hasResources && !hasSidecars {
		return nil, fmt.Errorf("%s has other content, but no Sidecar. Specify a file of Sidecars, or a new file", name)
	}
	return f, nil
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
	d.hasResources = value != nil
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
		meta := snapshot.Meta{Kind: s.Kind, Namespace: s.Namespace, Name: s.Name, Labels: s.Labels, Source: source}
		d.sidecars = append(d.sidecars, sidecar{Meta: meta, Spec: &s.Spec})
	}
	return nil
}

// overlay returns the mesh as it will be when the file is applied, so that edits which are only in the file are verified too.
func (f *File) overlay(snap *snapshot.Snapshot) (applied *snapshot.Snapshot, warnings []string, err error) {
	if f == nil {
		return snap, nil, nil
	}
	var pending []sidecar
	var names []string
	clear(f.sidecars)
	for _, d := range f.documents {
		for i := range d.sidecars {
			s := &d.sidecars[i]
			if err := f.register(s, snap); err != nil {
				return nil, nil, fmt.Errorf("%s: %w", s.Source, err)
			}
			current := snapshot.Find(snap.Sidecars, s.Key())
			if current != nil && proto.Equal(current.Spec, s.Spec) {
				continue
			}
			if current != nil {
				s.Created = current.Created
				if lost := hostsOnlyIn(current, s); len(lost) > 0 {
					warnings = append(warnings, fmt.Sprintf("%s lists %s in the input, but not in %s. Before you apply the file, "+
						"check that it has the hosts that you still need.", refText(s.Ref()), examples(lost), f.name))
				}
			}
			pending = append(pending, *s)
			names = append(names, s.Namespace+"/"+s.Name)
		}
	}
	if len(pending) == 0 {
		return snap, nil, nil
	}
	warnings = append(warnings, fmt.Sprintf("%s has Sidecars that are not applied yet (%s). The results assume that they are.",
		f.name, examples(names)))
	return withSidecars(snap, pending), warnings, nil
}

// register indexes a Sidecar. If Kustomize or -n supplies its namespace, an equal Sidecar in the input shows which.
func (f *File) register(s *sidecar, snap *snapshot.Snapshot) error {
	if s.Namespace == "" {
		equal := slices.DeleteFunc(slices.Clone(snap.Sidecars), func(o sidecar) bool { return o.Name != s.Name || !proto.Equal(o.Spec, s.Spec) })
		if len(equal) != 1 {
			return fmt.Errorf("the namespace of Sidecar %s is unknown. Set metadata.namespace", s.Name)
		}
		s.Namespace = equal[0].Namespace
	}
	if first := f.sidecars[s.Key()]; first != nil {
		return fmt.Errorf("%s is also on line %d. Remove one of them", refText(s.Ref()), first.Source.Line)
	}
	f.sidecars[s.Key()] = s
	return nil
}

func egressHosts(s *sidecar) (hosts []string) {
	for _, listener := range s.Spec.GetEgress() {
		hosts = append(hosts, listener.GetHosts()...)
	}
	return hosts
}

// hostsOnlyIn omits the wildcards that an update replaces.
func hostsOnlyIn(s, other *sidecar) []string {
	ignored := append(egressHosts(other), "*/*", "./*", importNothing)
	return slices.DeleteFunc(egressHosts(s), func(host string) bool { return slices.Contains(ignored, host) })
}

func (f *File) has(s *sidecar) bool { return f != nil && s != nil && f.sidecars[s.Key()] != nil }

// keeps reports whether the file imports another namespace by name. Someone might have added it for calls that no data shows.
func (f *File) keeps(s *sidecar, e entry) bool {
	return f.has(s) && e.namespace != "*" && e.namespace != s.Namespace
}

// Write replaces the file, unless it has changed since ReadFile.
func (f *File) Write(text []byte) error { return f.watched.Write(text, 0o644) }
