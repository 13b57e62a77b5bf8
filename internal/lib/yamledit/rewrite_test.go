package yamledit_test

import (
	"errors"
	"reflect"
	"testing"

	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
)

// Each text must become the other, given only the other's value.
var rewrites = [][2]string{
	{"a: 1 # c\n\n# about b\nb: two words # d\n", "a: 2 # c\n\n# about b\nb: x # d\n"},
	{"m:\n    a: 1 # c\n\nz: 1\n", "m:\n    a: 1 # c\n    b: \"false\"\n\nz: 1\n"},
	{"m:\n  old: x # c\n# about z\nz: 1\n", "m:\n  new: z\n# about z\nz: 1\n"},
	{"l:\n- a # c\n# about z\nz: 1\n", "l:\n- a # c\n- b\n- c\n# about z\nz: 1\n"},
	{"l:\n  - a\n", "l:\n  - a\np:\n  - patch: |\n      x: 1\n      z: 2\n"},
	{"l:\n- a: 1\n  b: 2\n- c: 3 # keep\n", "l:\n- c: 3 # keep\n"},
	{"l:\n- a: 1\n  b: 2 # keep\n", "l:\n- b: 2 # keep\n"},
	{"l:\n- a\n- b # keep\n", "l:\n- c\n- b # keep\n"},
	{"l: [] # c\nz: 1\n", "l: # c\n- a\nz: 1\n"},
	{"m:\nz: 1\n", "m:\n  a: 1\nz: 1\n"},
	{"m:\n  a: 1\nz: 1\n", "m: {}\nz: 1\n"},
	{"m: {a: two words, b: 1} # c\n", "m: {a: two words} # c\n"},
	{"m: {a: 1, b: [x]} # c\n", "m: {b: [x, z], c: true} # c\n"},
	{"{\n  \"a\": 1,\n  \"b\": 2\n}\n", "{\n  \"a\": 3,\n  \"b\": 2, \"c\":\"x\"\n}\n"},
	{"l: [\n  a,\n]\n", "l: [\n  a,\n]\nz: 1\n"},
	{"p: |\n  # inside\n  x: 1\nz: 1\n", "p: |\n  # inside\n  x: 2\nz: 1\n"},
	// An edit of a shared value must not change the other place.
	{"a: &x\n  k: v\nb: *x\n", "a: &x\n  k: v\n  l: w\nb:\n  k: v\n"},
	{"a: &x\n  k: v\nb: *x\n", "a: &x\n  k: v\nb:\n  k: v\n  l: w\n"},
	{"a: &x {k: v}\nb:\n  <<: *x\n", "a: &x {k: v}\nb:\n  <<: *x\n  k: w\n"},
}

func valueOf(text string) (value any, err error) {
	err = kyaml.Unmarshal([]byte(text), &value)
	return value, err
}

func TestRewrite(t *testing.T) {
	for _, pair := range rewrites {
		wanted, err := valueOf(pair[1])
		if err != nil {
			t.Fatal(err)
		}
		if got, err := yamledit.Rewrite(pair[0], wanted); got != pair[1] {
			t.Errorf("%q became %q (%v), want %q", pair[0], got, err, pair[1])
		}
	}
}

func TestRewriteRefusesAMergedKey(t *testing.T) {
	_, err := yamledit.Rewrite("<<: {a: 1}\nb: 2\n", map[string]any{"b": 2.0})
	if !errors.Is(err, yamledit.ErrSyntax) {
		t.Errorf("got %v", err)
	}
}

// FuzzRewrite checks that a rewrite either fails or has the wanted value.
func FuzzRewrite(f *testing.F) {
	for _, pair := range rewrites {
		f.Add(pair[0], pair[1])
	}
	f.Fuzz(func(t *testing.T, text, other string) {
		wanted, err := valueOf(other)
		if err != nil {
			t.Skip()
		}
		edited, err := yamledit.Rewrite(text, wanted)
		if got, _ := valueOf(edited); err == nil && !reflect.DeepEqual(got, wanted) {
			t.Errorf("%q became %q, want the value of %q", text, edited, other)
		}
	})
}
