package source

import (
	"errors"
	"strings"
	"testing"
)

func TestCheckNesting(t *testing.T) {
	for _, style := range [][2]string{{"[", "]"}, {"{a: ", "}"}, {"- ", ""}} {
		for _, levels := range []int{MaxNesting, MaxNesting + 1, 5000} {
			err := CheckNesting("a.yaml", []byte(strings.Repeat(style[0], levels)+"1"+strings.Repeat(style[1], levels)))
			if errors.Is(err, ErrTooDeep) != (levels > MaxNesting) {
				t.Errorf("%d levels of %q: got %v", levels, style[0], err)
			}
		}
	}
}
