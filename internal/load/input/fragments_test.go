package input

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestAddedFragments(t *testing.T) {
	at := func(file string, line int) result.Source { return result.Source{File: file, Line: line} }
	base := []result.Source{at("old/shop/mesh.yaml", 20)}
	moved := at("new/shop/mesh.yaml", 23)
	if got := addedFragments(base, []result.Source{moved}); len(got) > 0 {
		t.Errorf("a fragment that only moves counts as added: %v", got)
	}
	for _, added := range []result.Source{at("new/shop/mesh.yaml", 5), at("new/edge/mesh.yaml", 20), at("new/shop/other.yaml", 20)} {
		if got := addedFragments(base, []result.Source{added, moved}); !slices.Equal(got, []result.Source{added}) {
			t.Errorf("added fragments are %v, want %v", got, added)
		}
	}
}
