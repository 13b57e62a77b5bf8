package contribution

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestScaleLosesNoByte(t *testing.T) {
	a, b := result.Ref{Name: "a"}, result.Ref{Name: "b"}
	var sum Sum
	for _, object := range []result.Ref{a, b, a} {
		sum.Add(result.Contribution{Object: object, Bytes: 7, Count: 1})
	}
	want := []result.Contribution{{Object: a, Host: "h", Bytes: 66, Count: 2}, {Object: b, Host: "h", Bytes: 34, Count: 1}}
	if got := Scale(sum.List, "h", 100); !slices.Equal(got, want) || Scale(sum.List, "h", -1) != nil {
		t.Errorf("got %v, want %v", got, want)
	}
}
