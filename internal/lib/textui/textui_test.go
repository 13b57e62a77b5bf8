package textui_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

func TestWrap(t *testing.T) {
	for text, want := range map[string]string{
		"":                         "-",
		"one four":                 "- one four",
		"one three":                "- one|  three",
		"use --fail-on":            "- use|  --fail-on",
		"http://a-b.example/c d e": "- http://a-b.example/c|  d e",
		"日本語のテキスト":                 "- 日本語の|  テキスト",
	} {
		if got := strings.Join(textui.Wrap("- ", "  ", text, 10), "|"); got != want {
			t.Errorf("Wrap(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestLayout(t *testing.T) {
	var out strings.Builder
	p := textui.New(&out, 32, false)
	p.Section("Findings").Finding(textui.Finding{
		Style: textui.Error, Label: "error[X1]", Headline: "the route has no destination", Location: "a.yaml:3",
		Notes: []textui.Note{
			{Label: "field"},
			{Label: "cause", Text: "The Service was removed by this change."},
			{Label: "fix", Text: "Add:", Code: "- hosts: [one, two, three, four]\n  port: 80\n"},
		},
	})
	p.Section("Sizes").Table([][]string{{"NAME", "BYTES"}, {"日本語", "1"}, {"a", ""}})
	p.Blank()
	const want = `Findings
  error[X1]: the route has no
      destination
    --> a.yaml:3
    cause:  The Service was
            removed by this
            change.
    fix:    Add:
              - hosts: [one, two, three, four]
                port: 80

Sizes
  NAME    BYTES
  日本語  1
  a
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}

func TestColorDoesNotAffectWrapping(t *testing.T) {
	var out strings.Builder
	textui.New(&out, 12, true).Headline(textui.Error, "error:", "fails now")
	if got := out.String(); !strings.HasPrefix(got, "\x1b[1;31merror:\x1b[") || !strings.HasSuffix(got, "m fails\n    now\n") {
		t.Errorf("got %q", got)
	}
}

func TestInputStaysText(t *testing.T) {
	var out strings.Builder
	textui.New(&out, 12, false).Text("a\x1b[2J\n ::error::b ::1")
	if got, want := out.String(), "a\\x1b[2J\\n\n  \\::error::b\n  ::1\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWriteError(t *testing.T) {
	r, w := io.Pipe()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	p := textui.New(w, 0, false)
	p.Indent().Text("a")
	if !errors.Is(p.Err(), io.ErrClosedPipe) {
		t.Errorf("Err() = %v", p.Err())
	}
}

func FuzzWrapKeepsText(f *testing.F) {
	f.Add("a  b-c 日本語 \xff", uint8(3))
	f.Fuzz(func(t *testing.T, text string, width uint8) {
		got := strings.Join(textui.Wrap("", " ", text, int(width)), "")
		if strings.ReplaceAll(got, " ", "") != strings.ReplaceAll(text, " ", "") {
			t.Errorf("Wrap(%q) = %q", text, got)
		}
	})
}

func TestHelpText(t *testing.T) {
	var out strings.Builder
	p := textui.New(&out, 20, false)
	p.Prose("One\ntwo three four five.\n\n  a b  six seven eight\n       nine\n  key: [stays, on, one, line]\n- ten\n  eleven")
	p.Shell("  # a comment that is long\n  run it 'a b c d e' -o yaml")
	const want = `One two three four
five.

  a b  six seven
       eight nine
  key: [stays, on, one, line]
- ten eleven
  # a comment that
  # is long
  run it \
    'a b c d e' \
    -o yaml
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}

func TestTableOmitsOptionalColumns(t *testing.T) {
	for width, want := range map[int]string{
		0:  "NAME  AGE  NOTE\nweb   3d   ready\n",
		16: "NAME  AGE  NOTE\nweb   3d   ready\n",
		15: "NAME  NOTE\nweb   ready\n",
		5:  "NAME\nweb\n",
	} {
		var out strings.Builder
		textui.New(&out, width, false).Table([][]string{{"NAME", "AGE", "NOTE"}, {"web", "3d", "ready"}}, "AGE", "NOTE")
		if out.String() != want {
			t.Errorf("width %d: got %q, want %q", width, out.String(), want)
		}
	}
}
