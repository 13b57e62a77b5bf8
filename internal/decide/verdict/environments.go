package verdict

import (
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

// unchanged reports whether two meshes are equal and completely read. An edit that loading cannot analyze adds a gap to the head.
func unchanged(base, head *input.Mesh) bool {
	if base.Snapshot == nil || head.Snapshot == nil || result.LeftOut(slices.Concat(base.Diagnostics, head.Diagnostics)) {
		return false
	}
	for _, cluster := range head.Snapshot.Clusters() {
		if len(gate.Blocking(cluster.Gaps)) > 0 {
			return false
		}
	}
	return reflect.DeepEqual(base.Templates, head.Templates) && equal(reflect.ValueOf(base.Snapshot), reflect.ValueOf(head.Snapshot))
}

// equal is like reflect.DeepEqual, but ignores the caches in protobuf messages. The digests of an audit cost more, and omit some fields.
func equal(x, y reflect.Value) bool {
	if !x.CanInterface() {
		return x.Comparable() && x.Equal(y)
	}
	if reflect.DeepEqual(x.Interface(), y.Interface()) {
		return true
	}
	all := func(n int, part func(reflect.Value, int) reflect.Value) bool {
		for i := range n {
			if !equal(part(x, i), part(y, i)) {
				return false
			}
		}
		return true
	}
	a, isMessage := x.Interface().(proto.Message)
	b, _ := y.Interface().(proto.Message)
	switch {
	case isMessage:
		return proto.Equal(a, b)
	case x.Kind() == reflect.Pointer:
		return !x.IsNil() && !y.IsNil() && equal(x.Elem(), y.Elem())
	case x.Kind() == reflect.Slice:
		return x.Len() == y.Len() && all(x.Len(), reflect.Value.Index)
	}
	return x.Kind() == reflect.Struct && all(x.NumField(), reflect.Value.Field)
}

// blank returns a report without an analysis.
func blank(baseLabel, headLabel string, gaps []result.Gap) *result.Diff {
	empty := &result.Audit{Mesh: result.MeshInfo{ControlPlanes: []result.ControlPlane{}}, Gaps: gaps}
	return audit.Compare(empty, empty, baseLabel, headLabel)
}

// Unread returns the report of an environment that could not be loaded.
func Unread(environment string, err error) *result.Diff {
	d := blank("", "", []result.Gap{{Kind: result.Unread, Text: err.Error()}})
	d.Environment, d.Result = environment, result.GateIncomplete
	return d
}

// Combine returns the worst of several environments' reports, with the others attached. Among equals, the first one leads.
func Combine(reports []*result.Diff) *result.Diff {
	rank := func(d *result.Diff) int {
		order := []result.GateResult{result.GateFailed, result.GateIncomplete, result.GatePassed}
		if d.Unchanged && d.Result == result.GatePassed {
			return len(order)
		}
		return slices.Index(order, d.Result)
	}
	reports = slices.SortedStableFunc(slices.Values(reports), func(a, b *result.Diff) int { return rank(a) - rank(b) })
	worst := *reports[0]
	worst.OtherEnvironments = reports[1:]
	return &worst
}
