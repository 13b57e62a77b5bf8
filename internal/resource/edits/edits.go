package edits

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	extensions "istio.io/api/extensions/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// NoShortcuts makes every comparison in the process compute everything, which must give the same result.
// Only tests set it, while no comparison runs.
var NoShortcuts bool

// Revision is one side of a comparison. It has no exported members, so that audit.Computation can embed it.
type Revision struct {
	snapshot *snapshot.Snapshot
	audit    *result.Audit
}

// Side is a *Revision or a type that embeds one.
type Side interface{ asRevision() *Revision }

func (r *Revision) asRevision() *Revision { return r }

// NewRevision returns the revision of a snapshot and its prediction.
func NewRevision(snap *snapshot.Snapshot, a *result.Audit) *Revision {
	return &Revision{snapshot: snap, audit: a}
}

// List describes the differences between two revisions. The zero List allows no shortcut.
type List struct {
	Changed []result.Ref // added, removed or edited; an edited resource appears twice in a row, the base first
	Kept    Kept         // by all changed resources
	// Relocate gives a reference to the base its file and line in the head. It is nil if no resource has moved.
	Relocate func(result.Ref) result.Ref
	// CoversConfig reports that the mesh has one cluster, and that nothing else differs that istiod reads, such as an override.
	// Complete reports that the revisions also lack the same input.
	CoversConfig, Complete bool
	// OnlyRoutes reports that nothing but routes differs in any cluster, and that the revisions lack the same input.
	OnlyRoutes bool
}

// Between returns the edits between two revisions, or the zero List if an audit lacks its objects.
func Between(base, head Side) List {
	return compare(base.asRevision(), head.asRevision())
}

func compare(base, head *Revision) List {
	if NoShortcuts || len(base.audit.Objects) == 0 || len(head.audit.Objects) == 0 {
		return List{}
	}
	hasSameSettings := inEachCluster(base.snapshot, head.snapshot, sameSettings)
	isComplete := hasSameSettings && inEachCluster(base.snapshot, head.snapshot, sameBesideObjects)
	hasOneCluster := len(base.snapshot.Remotes) == 0
	l := List{Kept: ^Kept(0), CoversConfig: hasOneCluster && hasSameSettings, Complete: hasOneCluster && isComplete}
	moved := map[result.Ref]result.Ref{}
	for x, y := range xdslist.Merge(base.audit.Objects, head.audit.Objects, xdslist.CompareObjects) {
		if x != nil && y != nil && x.Ref != y.Ref {
			moved[x.Ref] = y.Ref
		}
		same := x != nil && y != nil && x.Digest == y.Digest && x.Owner == y.Owner && x.Assumed == y.Assumed
		for _, o := range []*result.Object{x, y} {
			if o != nil && !same && !effect.IsGenerator(o.Kind) { // the generated resources show its effect
				l.Changed, l.Kept = append(l.Changed, o.Ref), l.Kept&KeptBy[o.Kind]
			}
		}
	}
	if len(moved) > 0 {
		l.Relocate = func(ref result.Ref) result.Ref { return cmp.Or(moved[ref], ref) }
	}
	l.OnlyRoutes = isComplete && l.Kept.Has(ByRoute)
	return l
}

// inEachCluster reports whether two meshes have the same clusters, and both revisions of each pass a test.
func inEachCluster(base, head *snapshot.Snapshot, same func(x, y *snapshot.Snapshot) bool) bool {
	return same(base, head) && slices.EqualFunc(base.Remotes, head.Remotes, func(x, y snapshot.Remote) bool {
		return x.Name == y.Name && same(x.Snapshot, y.Snapshot)
	})
}

// sameSettings compares the input of the prediction that the objects' digests do not cover.
func sameSettings(x, y *snapshot.Snapshot) bool {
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

// sameBesideObjects reports whether two clusters are equal in everything but their tables of objects, such as overrides and gaps.
func sameBesideObjects(base, head *snapshot.Snapshot) bool {
	all := func(*snapshot.Meta) bool { return true }
	rest := func(s snapshot.Snapshot) reflect.Value {
		s.Pods, s.Slices = nil, nil // With would allocate room for them
		s.Remotes = nil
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
