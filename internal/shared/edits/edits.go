// Package edits lists the resources that differ between two revisions of a mesh, so that a comparison can skip what they cannot affect.
package edits

import (
	"cmp"
	"reflect"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// Side is a revision with an audit that lists its objects.
type Side struct {
	Snapshot *snapshot.Snapshot
	Audit    *result.Audit
}

// Between returns the resources that are added, removed or edited. An edited resource appears twice in a row, the base first.
// complete is false if the revisions can also differ in something else, such as an override or a remote cluster.
func Between(base, head Side) (changed []result.Ref, complete bool) {
	if base.Audit == nil || head.Audit == nil || len(base.Audit.Objects) == 0 || len(head.Audit.Objects) == 0 {
		return nil, false
	}
	before, after := base.Audit.Objects, head.Audit.Objects // sorted in the same way
	for len(before)+len(after) > 0 {
		order := len(after) - len(before)
		if len(before) > 0 && len(after) > 0 {
			x, y := &before[0], &after[0]
			order = cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name))
			if order == 0 && x.Digest == y.Digest && x.Assumed == y.Assumed {
				before, after = before[1:], after[1:]
				continue
			}
		}
		if order <= 0 {
			changed, before = append(changed, before[0].Ref), before[1:]
		}
		if order >= 0 {
			changed, after = append(changed, after[0].Ref), after[1:]
		}
	}
	return changed, sameBesideObjects(base.Snapshot, head.Snapshot)
}

// sameBesideObjects reports whether two snapshots are equal in everything but their tables of objects, such as overrides and gaps.
func sameBesideObjects(base, head *snapshot.Snapshot) bool {
	all := func(*snapshot.Meta) bool { return true }
	rest := func(s *snapshot.Snapshot) reflect.Value { return reflect.ValueOf(*s.With(all, &snapshot.Snapshot{})) }
	x, y := rest(base), rest(head)
	for i := range x.NumField() {
		a, b := x.Field(i), y.Field(i)
		if empty := a.Kind() == reflect.Slice && a.Len()+b.Len() == 0; !empty && a.CanInterface() &&
			!reflect.DeepEqual(a.Interface(), b.Interface()) {
			return false
		}
	}
	return len(base.Remotes) == 0
}
