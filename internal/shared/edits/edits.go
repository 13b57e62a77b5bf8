// Package edits lists the resources that differ between two revisions of a mesh, so that a comparison can skip what they cannot affect.
package edits

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	extensions "istio.io/api/extensions/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// NoShortcuts makes every comparison in the process compute everything, which must give the same result.
// Only tests set it, while no comparison runs.
var NoShortcuts bool

// Side is a revision with an audit that lists its objects.
type Side struct {
	Snapshot *snapshot.Snapshot
	Audit    *result.Audit
}

// List describes the differences between two revisions.
type List struct {
	Changed []result.Ref                 // added, removed or edited; an edited resource appears twice in a row, the base first
	Moved   map[result.Ref]result.Source // the new file and line of each resource that has moved
	Kept    Kept                         // by all changed resources
	// CoversConfig reports that nothing else differs that istiod reads, such as an override or a remote cluster.
	// Complete reports that the revisions also lack the same input.
	CoversConfig, Complete bool
}

// Between compares two revisions. It returns the zero List, which allows no shortcut, if an audit lacks its objects.
func Between(base, head Side) List {
	if NoShortcuts || base.Audit == nil || head.Audit == nil || len(base.Audit.Objects) == 0 || len(head.Audit.Objects) == 0 {
		return List{}
	}
	l := List{Moved: map[result.Ref]result.Source{}, Kept: ^Kept(0), CoversConfig: sameSettings(base.Snapshot, head.Snapshot)}
	l.Complete = l.CoversConfig && sameBesideObjects(base.Snapshot, head.Snapshot)
	before, after := base.Audit.Objects, head.Audit.Objects // sorted in the same way
	for len(before)+len(after) > 0 {
		order := len(after) - len(before)
		if len(before) > 0 && len(after) > 0 {
			x, y := &before[0], &after[0]
			order = cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name))
			if order == 0 && x.Ref != y.Ref {
				l.Moved[x.Ref] = y.Source
			}
			if order == 0 && x.Digest == y.Digest && x.Owner == y.Owner && x.Assumed == y.Assumed {
				before, after = before[1:], after[1:]
				continue
			}
		}
		if order <= 0 {
			l.Changed, l.Kept, before = append(l.Changed, before[0].Ref), l.Kept&KeptBy[before[0].Kind], before[1:]
		}
		if order >= 0 {
			l.Changed, l.Kept, after = append(l.Changed, after[0].Ref), l.Kept&KeptBy[after[0].Kind], after[1:]
		}
	}
	return l
}

// sameSettings compares the input of the prediction that the objects' digests do not cover.
func sameSettings(x, y *snapshot.Snapshot) bool {
	if len(x.Remotes)+len(y.Remotes) > 0 { // results are reused only in a single cluster
		return false
	}
	return x.Partial == y.Partial && reflect.DeepEqual(x.Overrides, y.Overrides) && reflect.DeepEqual(x.CRDs, y.CRDs) &&
		maps.EqualFunc(x.Balancers, y.Balancers, slices.Equal) && maps.Equal(x.Unhealthy, y.Unhealthy) &&
		slices.EqualFunc(x.Namespaces, y.Namespaces, func(a, b snapshot.Namespace) bool {
			return a.Name == b.Name && a.Implied == b.Implied
		}) &&
		maps.Equal(gatewayAddresses(x), gatewayAddresses(y)) &&
		slices.EqualFunc(x.WasmPlugins, y.WasmPlugins, func(a, b snapshot.Config[*extensions.WasmPlugin]) bool {
			return a.ResourceVersion == b.ResourceVersion
		})
}

func gatewayAddresses(snap *snapshot.Snapshot) map[snapshot.Key]string {
	addresses := map[snapshot.Key]string{}
	for i := range snap.Routing {
		if o := &snap.Routing[i]; o.Address != "" {
			addresses[o.Key()] = o.Address
		}
	}
	return addresses
}

// sameBesideObjects reports whether two snapshots are equal in everything but their tables of objects, such as overrides and gaps.
func sameBesideObjects(base, head *snapshot.Snapshot) bool {
	all := func(*snapshot.Meta) bool { return true }
	rest := func(s snapshot.Snapshot) reflect.Value {
		s.Pods, s.Slices = nil, nil // With would allocate room for them
		return reflect.ValueOf(*s.With(all, &snapshot.Snapshot{}))
	}
	x, y := rest(*base), rest(*head)
	for i := range x.NumField() {
		a, b := x.Field(i), y.Field(i)
		if empty := a.Kind() == reflect.Slice && a.Len()+b.Len() == 0; !empty && a.CanInterface() &&
			!reflect.DeepEqual(a.Interface(), b.Interface()) {
			return false
		}
	}
	return true
}
