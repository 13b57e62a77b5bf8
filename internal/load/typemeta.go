package load

import (
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// typeMeta is an object's apiVersion and kind.
type typeMeta struct{ apiVersion, kind string }

func (t typeMeta) groupKind() groupKind {
	gv, err := schema.ParseGroupVersion(t.apiVersion)
	if err != nil {
		return groupKind{Group: t.apiVersion, Kind: t.kind}
	}
	return groupKind{Group: gv.Group, Kind: t.kind}
}

// elements is the type of the elements of a list of the type; zero where they
// carry their own.
func (t typeMeta) elements() typeMeta {
	if t.kind == "List" {
		return typeMeta{}
	}
	return typeMeta{t.apiVersion, strings.TrimSuffix(t.kind, "List")}
}

func (t typeMeta) version() string {
	return path.Base(t.apiVersion)
}

// kindName is how kubectl writes a kind: kind.group.
func kindName(gk groupKind) string {
	if gk.Group == "" {
		return gk.Kind
	}
	return gk.Kind + "." + gk.Group
}
