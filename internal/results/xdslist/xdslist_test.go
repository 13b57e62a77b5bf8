package xdslist_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

func TestFind(t *testing.T) {
	list := []*result.Resource{{Name: "80"}, {Name: "8080"}, {Name: "8080"}, {Name: "9090"}}
	for name, want := range map[string]*result.Resource{"80": list[0], "8080": list[1], "9090": list[3], "": nil, "81": nil, "9091": nil} {
		if got := xdslist.Find(list, name); got != want {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}

func TestByName(t *testing.T) {
	a, b, otherB, c, d := &result.Resource{Name: "a"}, &result.Resource{Name: "b"}, &result.Resource{Name: "b"},
		&result.Resource{Name: "c"}, &result.Resource{Name: "d"}
	var got [][2]*result.Resource
	for old, current := range xdslist.ByName([]*result.Resource{a, b, b, d}, []*result.Resource{otherB, c}) {
		got = append(got, [2]*result.Resource{old, current})
	}
	if want := [][2]*result.Resource{{a, nil}, {b, otherB}, {b, nil}, {nil, c}, {d, nil}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
