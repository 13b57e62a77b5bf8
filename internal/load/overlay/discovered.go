package overlay

import (
	"maps"

	"github.com/mesh-audit/mesh-audit/internal/resource/applied"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// inheritDiscoveredAnnotations keeps the annotations that only the cluster's Services and pods have, because monitors filter by them.
func (l *laying) inheritDiscoveredAnnotations(rows *snapshot.Snapshot) {
	for i := range rows.Services {
		row := &rows.Services[i].Meta
		if before := l.find(row.Key()); before != nil {
			l.addForeignAnnotations(row, before, before, applied.Annotations)
		}
	}
	for i := range rows.Pods {
		row := &rows.Pods[i]
		workload, _ := l.workloadOf(row)
		if earlier := l.left[workload]; len(earlier) > 0 && l.find(workload) != nil {
			l.addForeignAnnotations(&row.Meta, &earlier[0].Meta, l.find(workload), applied.PodAnnotations)
		}
	}
}

// addForeignAnnotations gives a row the annotations of its predecessor that the manifest of owner never had at path.
// If it is not known who set them, they might be removed, so their values are unknown.
func (l *laying) addForeignAnnotations(row, before, owner *snapshot.Meta, path string) {
	if before.DiscoveredAnnotations == nil { // an older snapshot does not show them
		row.DiscoveredAnnotations = nil
		return
	}
	owned, isKnown := l.ownedFields(owner)
	foreign := before.DiscoveredAnnotations
	if !isKnown {
		foreign = maps.Clone(foreign)
		for name := range foreign {
			foreign[name] = snapshot.OmittedValue
		}
	}
	row.DiscoveredAnnotations = owned.MergeMap(path, row.DiscoveredAnnotations, foreign)
}
