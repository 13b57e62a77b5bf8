package placeholder

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Replace returns completed meshes with the placeholders that were added to their overlay.Manifests, instead of their own.
// A placeholder has the same address in all of them.
func Replace(meshes []*snapshot.Snapshot, manifests []Input) (out []*snapshot.Snapshot) {
	assigned := complete.NewAssigned()
	for _, s := range meshes {
		for i := range s.Pods {
			assigned.Reserve(s.Pods[i].IPs...)
		}
		for i := range s.Services {
			if service := &s.Services[i]; !service.Placeholder() {
				assigned.Service(service.Namespace, service.Name, service.Spec.ClusterIP)
			}
		}
	}
	for i, s := range meshes {
		out = append(out, replaceIn(s, manifests[i].Files, assigned))
	}
	return out
}

func replaceIn(s *snapshot.Snapshot, files *load.Result, assigned *complete.Assigned) *snapshot.Snapshot {
	stale := overlay.Keys(s, func(m *snapshot.Meta) bool { return m.Placeholder() && m.Kind != "Namespace" })
	added := slices.DeleteFunc(slices.Clone(files.Objects), func(o load.Object) bool {
		return labelsOf(o.Obj)[snapshot.PlaceholderLabel] == ""
	})
	out := new(*s)
	if len(stale) > 0 {
		out = overlay.Apply(out, &load.Result{}, overlay.Options{Overrides: s.Overrides, Delete: stale})
	}
	if len(added) > 0 {
		out = overlay.Apply(out, &load.Result{Objects: added}, overlay.Options{Overrides: s.Overrides, Assigned: assigned})
	}
	before := s.Tables()
	for i, table := range out.Tables() {
		for m := range table.All() {
			if m.Created != 0 && (m.Placeholder() || before[i].Find(m.Key()) == nil) {
				m.Created = 0 // an overlay's resources are the newest, but a placeholder has no age
			}
		}
	}
	out.Elsewhere = map[snapshot.Key]bool{}
	maps.Copy(out.Elsewhere, s.Elsewhere)
	for _, key := range files.Elsewhere {
		out.Elsewhere[key] = true
	}
	kept := slices.DeleteFunc(slices.Clone(s.Gaps), func(g result.Gap) bool {
		return g.Topic == effect.AssumedGatewayTopic || g.Topic == effect.AssumedServiceTopic || inventory.IsNoGatewayPods(g)
	})
	out.Gaps = append(effect.Unmatched(kept, files.Gaps, func(g result.Gap) [2]any { return [2]any{g.Object, g.Text} }), files.Gaps...)
	return out
}
