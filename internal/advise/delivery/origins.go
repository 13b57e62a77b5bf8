package delivery

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// canRecordOrigins requires a manifest that belongs to one Sidecar, because the annotation describes the workloads of one namespace.
func (pl *placer) canRecordOrigins(o *object) bool {
	if o.sidecar.Spec.GetWorkloadSelector() != nil || !isRegularFile(o.path) {
		return false
	}
	f := pl.fileAt(o.path)
	at, found := f.find(o)
	if !found || pl.cannotWrite(&Change{}, o.deployer, f) != nil {
		return false
	}
	written, _ := annotationsOf(f.at(at).fields)[snapshot.OriginsAnnotation].(string)
	if written != o.sidecar.Annotations[snapshot.OriginsAnnotation] || pl.servesOtherSidecars(o, f, at) {
		return false
	}
	trial := (&stage{drafts: map[string]*draft{}}).draftOf(f)
	return trial.setOrigins(at, written+"trial\n") == nil
}

// servesOtherSidecars reports a manifest that is also deployed to another namespace.
func (pl *placer) servesOtherSidecars(o *object, f *file, at position) bool {
	for _, sidecars := range pl.sidecars {
		for _, other := range sidecars {
			if other.path != o.path || other.id == o.id {
				continue
			}
			if otherAt, found := f.find(other); found && otherAt == at {
				return true
			}
		}
	}
	return false
}

func (d *draft) setOrigins(at position, text string) error {
	edit := func(sidecar map[string]any) {
		annotations := map[string]any{}
		maps.Copy(annotations, annotationsOf(sidecar))
		annotations[snapshot.OriginsAnnotation] = text
		if metadata := fieldsAt(sidecar, "metadata"); metadata != nil {
			metadata["annotations"] = annotations
		}
	}
	return d.editManifest(&placement{Change: &Change{Edit: edit}}, at)
}

// recordOrigins edits the annotation in each Sidecar's own manifest, even if its hosts are in a patch.
func (s *stage) recordOrigins(placements []*placement) {
	if s.comments == nil {
		return
	}
	changes := map[snapshot.Key]*placement{}
	for _, p := range placements {
		if p.existing != nil && p.Hosts != nil {
			changes[p.existing.sidecar.Key()] = p
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(s.sidecars)) {
		for _, o := range filter(s.sidecars[namespace], s.maintains) {
			change := changes[o.sidecar.Key()]
			text := s.comments.Origins(o.sidecar.Key())
			if change != nil {
				text = change.Origins
			}
			if text != "" && text != o.sidecar.Annotations[snapshot.OriginsAnnotation] && s.canRecordOrigins(o) {
				s.editOrigins(o, text, change)
			}
		}
	}
}

// editOrigins takes the placement that edits the Sidecar's hosts, or nil.
func (s *stage) editOrigins(o *object, text string, change *placement) {
	f := s.fileAt(o.path)
	at, _ := f.find(o)
	d := s.draftOf(f)
	before := d.texts[at.document]
	if err := d.setOrigins(at, text); err != nil { // without the record, workload Sidecars inherit the new entries
		d.texts[at.document] = before
	} else if change == nil || change.methods[0].file != f {
		d.recorded++
	}
}

// deleteOrigins lets a comparison of renderings ignore the annotation.
func deleteOrigins(sidecar map[string]any) {
	delete(annotationsOf(sidecar), snapshot.OriginsAnnotation)
	if len(annotationsOf(sidecar)) == 0 {
		delete(fieldsAt(sidecar, "metadata"), "annotations")
	}
}
