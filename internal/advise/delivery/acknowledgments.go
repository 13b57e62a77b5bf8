package delivery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
)

// reviseAcknowledgments edits the annotation in each Sidecar's own manifest. If it cannot, a note asks the user to.
func (s *stage) reviseAcknowledgments() {
	if s.comments == nil {
		return
	}
	for _, namespace := range slices.Sorted(maps.Keys(s.sidecars)) {
		for _, o := range filter(s.sidecars[namespace], s.maintains) {
			old := o.sidecar.Annotations[result.IgnoreAnnotation]
			revised := s.comments.Revise(old)
			if revised == old {
				continue
			}
			note := fmt.Sprintf("%s no longer acknowledges %s.", o.id, describeRevision(old, revised))
			if !s.editAnnotation(o, old) {
				note = fmt.Sprintf("%s need not acknowledge %s, which can hide an outage. "+
					"Its annotation %s is shared or generated, so edit it by hand.", o.id, describeRevision(old, revised), result.IgnoreAnnotation)
			}
			if !slices.Contains(s.notes, note) {
				s.notes = append(s.notes, note)
			}
		}
	}
}

// describeRevision lists the entries that an annotation loses.
func describeRevision(old, revised string) string {
	var lost []string
	for _, e := range ignore.Parse(old) {
		if ignore.Remove(old, e) != old && ignore.Remove(revised, e) == revised {
			lost = append(lost, e.Client+" to "+e.Destination)
		}
	}
	return strings.Join(lost, ", ")
}

// editAnnotation skips a shared file, because another environment can still have the failure.
func (s *stage) editAnnotation(o *object, old string) (isEdited bool) {
	if !isRegularFile(o.path) {
		return false
	}
	f := s.fileAt(o.path)
	at, found := f.find(o)
	if !found || annotationsOf(f.at(at).fields)[result.IgnoreAnnotation] != old || s.cannotWrite(&Change{}, o.deployer, f) != nil {
		return false
	}
	d := s.draftOf(f)
	text := d.texts[at.document]
	if err := d.editManifest(&placement{Change: &Change{Edit: s.revise}}, at); err != nil {
		d.texts[at.document] = text
		return false
	}
	d.revised++
	return true
}

func annotationsOf(fields map[string]any) map[string]any {
	return fieldsAt(fieldsAt(fields, "metadata"), "annotations")
}

func (s *stage) revise(sidecar map[string]any) {
	annotations := annotationsOf(sidecar)
	old, _ := annotations[result.IgnoreAnnotation].(string)
	switch revised := s.comments.Revise(old); {
	case revised == old:
	case revised != "":
		annotations[result.IgnoreAnnotation] = revised
	case len(annotations) > 1:
		delete(annotations, result.IgnoreAnnotation)
	default:
		delete(fieldsAt(sidecar, "metadata"), "annotations")
	}
}

// revised returns an object's value with its acknowledgments revised and without its origins, so that a comparison ignores those edits.
func (s *stage) revised(o *object) map[string]any {
	value := o.value()
	if s.comments != nil && isSidecar(o.document.ID) {
		s.revise(value)
		deleteOrigins(value)
	}
	return value
}
