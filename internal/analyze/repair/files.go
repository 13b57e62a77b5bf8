package repair

import (
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maxNeighbors limits the files that are read to find one for a new resource.
const maxNeighbors = 20

// Files decides in which file an edit of a mesh takes effect.
type Files struct {
	Mesh *snapshot.Snapshot
	// Read returns the text of a source file, or "".
	Read func(file string) string
	// IsShared reports a file that must stay as it is, because another environment reads it.
	IsShared func(file string) bool
}

// canEdit reports whether an edit of a resource's document changes exactly that resource.
func (f *Files) canEdit(ref result.Ref) bool { return f.isWritten(ref) && !f.IsShared(ref.Source.File) }

// isWritten reports whether a file has a resource as the mesh has it, without a template or a patch, and is rendered only once.
func (f *Files) isWritten(ref result.Ref) bool {
	key, written := inventory.KeyOf(ref), f.document(ref.Source)
	if written == nil {
		return false
	}
	if written.GetNamespace() == "" {
		written.SetNamespace(ref.Namespace)
	}
	isExport := written.GetResourceVersion() != ""
	isCopy := func(m *snapshot.Meta) bool { return m.Source == ref.Source && m.Kind == ref.Kind && m.Key() != key }
	if written.GetName() != ref.Name || written.GetNamespace() != ref.Namespace || isExport || len(f.find(isCopy)) > 0 {
		return false
	}
	if f.Mesh.SpecOf(key) == nil { // a workload, which only gets neighbors
		return true
	}
	manifest, _ := json.Marshal(written.Object) // it was decoded from YAML
	plain, err := generated.Apply(context.Background(), f.Mesh, manifest, ref.Source, overlay.Options{Replace: true})
	if err != nil {
		return false
	}
	sameSpec := flow(plain.SpecOf(key)) == flow(f.Mesh.SpecOf(key))
	return sameSpec && valuesOf(plain, key).Equal(valuesOf(f.Mesh, key))
}

// document returns the manifest that starts at a source, or nil if that is no plain YAML.
func (f *Files) document(source result.Source) *unstructured.Unstructured {
	text := f.Read(source.File)
	lines := strings.Split(text, "\n")
	if source.Line == 0 || source.Line > len(lines) || isTemplate(source.File, text) {
		return nil
	}
	document, _, _ := strings.Cut(strings.Join(lines[source.Line-1:], "\n"), "\n---")
	var written unstructured.Unstructured
	if err := yaml.Unmarshal([]byte(document), &written.Object); err != nil {
		return nil
	}
	return &written
}

// labelsPolicies reports whether rendering adds labels to a NetworkPolicy of a namespace.
func (f *Files) labelsPolicies(namespace string) bool {
	return slices.ContainsFunc(f.Mesh.NetworkPolicies, func(p snapshot.NetworkPolicy) bool {
		if p.Namespace != namespace || len(p.Labels) == 0 {
			return false
		}
		written := f.document(p.Source)
		return written != nil && len(written.GetLabels()) < len(p.Labels)
	})
}

// isTemplate reports a template of a Helm chart, which can serve releases that are not in the input.
func isTemplate(file, text string) bool {
	return strings.Contains("/"+file, "/templates/") && strings.Contains(text, "{{")
}

func (f *Files) find(matches func(*snapshot.Meta) bool) (refs []result.Ref) {
	for _, table := range f.Mesh.Tables() {
		for meta := range table.All() {
			if matches(meta) {
				refs = append(refs, meta.Ref())
			}
		}
	}
	return refs
}

// locate sets the file in which to make an edit. If an existing resource has no such file, it returns a note.
func (f *Files) locate(fix *result.Fix) string {
	source := fix.Object.Source
	if fix.Field == "" {
		fix.Text = "a new object"
		fix.Object.Source = result.Source{File: f.fileFor(fix.Object)}
		return ""
	}
	fix.Text = "to " + fix.Field
	if source.File == "" || f.canEdit(fix.Object) {
		return ""
	}
	fix.Object.Source = result.Source{}
	name := fix.Object.Kind + " " + fix.Object.Namespace + "/" + fix.Object.Name
	note := name + " is not a plain manifest in " + source.File + ", so make the edit in the patch, template or values that produce it."
	if f.IsShared(source.File) {
		note = name + " comes from " + source.File + ", which other environments might read, so make the edit in a patch for this one."
	}
	if strings.HasPrefix(fix.YAML, "- ") { // Kustomize and Helm have no merge keys for the lists of custom resources
		note += " A merge patch replaces the whole list, so keep its existing entries."
	}
	return note
}

// fileFor returns a file for a new resource, or "". An unchanged neighbor in that file shows that nothing transforms its resources.
// The resource's own source is the preferred neighbor.
func (f *Files) fileFor(added result.Ref) string {
	neighbors := f.find(func(m *snapshot.Meta) bool {
		// Only another NetworkPolicy shows whether Kustomize adds labels to selectors.
		isComparable := m.Kind == added.Kind || added.Kind != "NetworkPolicy"
		isYAML := slices.Contains([]string{".yaml", ".yml"}, path.Ext(m.Source.File))
		return m.Namespace == added.Namespace && isComparable && isYAML && m.Provenance == nil && !f.IsShared(m.Source.File)
	})
	rank := func(ref result.Ref) int {
		return slices.Index([]bool{ref.Source == added.Source, ref.Kind == added.Kind, true}, true)
	}
	slices.SortStableFunc(neighbors, func(a, b result.Ref) int { return rank(a) - rank(b) })
	for _, ref := range neighbors[:min(len(neighbors), maxNeighbors)] {
		if f.isWritten(ref) {
			return ref.Source.File
		}
	}
	return ""
}
