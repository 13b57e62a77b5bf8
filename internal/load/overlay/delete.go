package overlay

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// owner identifies the target of an owner reference. A custom owner is a Generator or not part of the mesh, and its kind has no group.
type owner struct {
	snapshot.Key
	custom bool
}

// ownerGraph links the resources of a mesh as the garbage collector does.
type ownerGraph struct {
	dependents map[owner][]snapshot.Key
	owners     map[snapshot.Key][]owner // those that are not deleted yet
}

func (l *laying) ownerGraph() *ownerGraph {
	if l.graph != nil {
		return l.graph
	}
	l.graph = &ownerGraph{map[owner][]snapshot.Key{}, map[snapshot.Key][]owner{}}
	link := func(m *snapshot.Meta, refs ...snapshot.OwnerRef) {
		if l.graph.owners[m.Key()] != nil {
			return
		}
		for _, ref := range refs {
			o := l.ownerFor(snapshot.Key{Kind: ref.Kind, Namespace: m.Namespace, Name: ref.Name})
			l.graph.dependents[o] = append(l.graph.dependents[o], m.Key())
			l.graph.owners[m.Key()] = append(l.graph.owners[m.Key()], o)
		}
	}
	for _, t := range l.tables {
		for m := range t.All() {
			// Knative's resources belong to its Service through kinds that are not read, such as Route and Revision.
			if name := cmp.Or(m.Labels["serving.knative.dev/service"], m.Labels["serving.knative.dev/route"]); name != "" {
				link(m, snapshot.OwnerRef{Kind: "Service.serving.knative.dev", Name: name})
			} else if m.Ownership != nil {
				link(m, m.Ownership.Owners...)
			}
			if p := m.Provenance; p != nil && l.revisions.head == nil { // otherwise, Revisions lists the removed resources
				for _, ref := range []snapshot.OwnerRef{p.Manifest, p.Related} {
					if ref.Kind == effect.Canary {
						link(m, ref)
					}
				}
			}
		}
	}
	for i := range l.base.Workloads {
		if w := &l.base.Workloads[i]; w.Owner.Kind != "" {
			link(&w.Meta, w.Owner)
		}
	}
	return l.graph
}

func (l *laying) ownerFor(key snapshot.Key) owner {
	if !effect.IsGenerator(key.Kind) && l.find(key) != nil {
		return owner{Key: key}
	}
	return owner{Key: withoutGroup(key), custom: true}
}

// Owners lists the resources that a mesh contains only as the owners of others, such as Argo Rollouts. They can be deleted.
func Owners(s *snapshot.Snapshot) (keys []snapshot.Key) {
	l := &laying{base: s, tables: s.Tables(), revisions: &Revisions{}}
	for o := range l.ownerGraph().dependents {
		if o.custom {
			keys = append(keys, o.Key)
		}
	}
	for i := range s.Workloads { // a snapshot of format 14 or less has no Generators
		if definition := s.Workloads[i].Definition(); effect.IsRolloutKind(definition.Kind) {
			keys = append(keys, inventory.KeyOf(definition))
		}
	}
	slices.SortFunc(keys, snapshot.Key.Compare)
	return keys
}

// remove deletes resources with everything that belongs to them, except for the resources in the files.
func (l *laying) remove(keys []snapshot.Key) {
	for _, k := range keys {
		if l.given[k] || l.gone[k] {
			continue
		}
		o := l.ownerFor(k)
		l.gone[k] = !o.custom || effect.IsGenerator(k.Kind)
		switch {
		case k.Kind == "Endpoints":
			l.dropMirroredSlices(k)
		case o.custom:
		case k.Kind == "Namespace":
			l.goneNamespaces[k.Name] = true
		case k.Kind == snapshot.GatewayKind:
			l.remove(l.deployedFor(k))
		case k.Kind == inferencepool.Kind:
			l.removePoolService(k)
		case k.Kind == "Service":
			l.dropSlices(k)
		case k.Kind == "Pod":
			l.movePod(l.pod(k))
		}
		l.removeDependents(o)
		if effect.IsRolloutKind(k.Kind) {
			for _, set := range l.replicaSetsOf(k) {
				l.remove([]snapshot.Key{set.Key()})
			}
		}
	}
}

// removeDependents deletes the resources that have no other owner.
func (l *laying) removeDependents(deleted owner) {
	graph := l.ownerGraph()
	for _, key := range graph.dependents[deleted] {
		graph.owners[key] = slices.DeleteFunc(graph.owners[key], func(o owner) bool { return o == deleted })
		if len(graph.owners[key]) == 0 {
			l.remove([]snapshot.Key{key})
		}
	}
	if deleted.custom && l.workload(deleted.Key) != nil { // the pods belong to a built-in kind with the same name
		return
	}
	for _, p := range l.podsOf(deleted.Key) {
		l.dropPod(p)
	}
}
