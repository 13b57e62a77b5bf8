package xdslist_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

func TestFind(t *testing.T) {
	list := []*result.Resource{{Name: "80"}, {Name: "8080"}, {Name: "8080"}, {Name: "9090"}}
	for name, want := range map[string]*result.Resource{"80": list[0], "8080": list[1], "9090": list[3], "": nil, "81": nil, "9091": nil} {
		if got := xdslist.Find(list, name); got != want {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}
