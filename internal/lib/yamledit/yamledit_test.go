package yamledit_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
)

var wanted = []yamledit.Item{{Value: "a/a"}, {Value: "b/b", Comment: "new"}}

var listEdits = map[string]string{
	"l:\n- a/a   # mine\n        # continued\n\nz: 1": "l:\n- a/a   # mine\n        # continued\n- b/b # new\n\nz: 1\n",
	"l: &x\n    # about b\n    - \"b/b\"\n":           "l: &x\n    - \"a/a\"\n    # about b\n    - \"b/b\"\n",
	"l:\n- '*/*' # why\n":                             "l:\n# replaced: */* # why\n- a/a\n- b/b # new\n",
	"l:\n- b/b\n- '*/*'\n- a/a\n":                     "l:\n- b/b\n- a/a\n",
	"{é: ü, l: [a/a]} # c\n":                          "{é: ü, l: [b/b, a/a]} # c\n",
	"l: ['a/a', '*/*', 'x/*']\n":                      "l: ['b/b', 'a/a']\n",
	"l: ['*/*', a/a,]\n":                              "l: [b/b, a/a,]\n",
	"l: [\n  # one, [\n  a/a, # two\n]\n":             "l: [\n  b/b,\n  # one, [\n  a/a, # two\n]\n",
	`{"l":["*/*"]}`:                                   `{"l":["a/a", "b/b"]}` + "\n",
	"k: &x [a/a]\nl: *x # c\n":                        "k: &x [a/a]\nl: [\"a/a\", \"b/b\"] # c\n",
	"k: &x [b/b, a/a]\nl: *x\n":                       "k: &x [b/b, a/a]\nl: *x\n",
	"k: \"\u2028\"\nl: [a/a]\n":                       "k: \"\u2028\"\nl: [b/b, a/a]\n",
}

var appendEdits = map[string]string{
	"# c\nz: 1\n":                           "l:\n- h:\n  - a/a\n# c\nz: 1\n",
	"l:\n  - p: 1\n# c\n    q: 2\n\nz: 1\n": "l:\n  - p: 1\n# c\n    q: 2\n  - h:\n    - a/a\n\nz: 1\n",
	"l: [{p: \"}\", q: [1]}]\n":             "l: [{p: \"}\", q: [1]}, {\"h\": [\"a/a\"]}]\n",
	"l: []\n":                               "l: [{\"h\": [\"a/a\"]}]\n",
	"l: # c\nz: 1\n":                        "l: [{\"h\": [\"a/a\"]}] # c\nz: 1\n",
	"{z: 1}\n":                              "{\"l\": [{\"h\": [\"a/a\"]}], z: 1}\n",
}

func setList(d *yamledit.Document) { d.SetList(yamledit.Field(d.Root, "l"), wanted) }

func appendElement(d *yamledit.Document) { d.Append(d.Root, "l", "h", wanted[:1]) }

func check(t *testing.T, cases map[string]string, edit func(*yamledit.Document)) {
	for text, want := range cases {
		d, err := yamledit.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		edit(d)
		if got := d.String(); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestSetList(t *testing.T) { check(t, listEdits, setList) }

func TestAppend(t *testing.T) { check(t, appendEdits, appendElement) }

// FuzzEdit checks that no syntax causes a panic or an endless loop.
func FuzzEdit(f *testing.F) {
	for _, cases := range []map[string]string{listEdits, appendEdits} {
		for text := range cases {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := yamledit.Parse(text)
		if err != nil {
			t.Skip()
		}
		if got := d.String(); got != text && got != text+"\n" {
			t.Errorf("without an edit, %q became %q", text, got)
		}
		setList(d)
		appendElement(d)
		_ = d.String()
	})
}
