package edits

import (
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// OnlySidecars reports whether istiod reads the same input in both revisions, apart from Sidecars. Other resources can have moved.
func (l *List) OnlySidecars() bool {
	return l.CoversConfig && !slices.ContainsFunc(l.Changed, func(o result.Ref) bool { return o.Kind != "Sidecar" })
}

// ReplacesSidecars reports whether head is a shallow copy of base, apart from its Sidecars. Unlike Between, it needs no digests.
func ReplacesSidecars(base, head *snapshot.Snapshot) bool {
	if NoShortcuts {
		return false
	}
	restored := *head
	restored.Sidecars = base.Sidecars
	return isShallowCopy(base, &restored)
}

func isShallowCopy(base, head *snapshot.Snapshot) bool {
	x := reflect.ValueOf(base).Elem()
	y := reflect.ValueOf(head).Elem()
	for i := range x.NumField() {
		if !isCopy(x.Field(i), y.Field(i)) {
			return false
		}
	}
	return true
}

// isCopy compares slices and maps by their addresses.
func isCopy(x, y reflect.Value) bool {
	if x.Kind() == reflect.Slice || x.Kind() == reflect.Map {
		return x.Len() == y.Len() && x.Pointer() == y.Pointer()
	}
	return x.CanInterface() && reflect.DeepEqual(x.Interface(), y.Interface())
}
