package settings_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

func TestReplaceConditionKeepsEveryOtherByte(t *testing.T) {
	utf16 := func(text string) string {
		encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	// HERE marks the condition of environment prod.
	for _, template := range []string{
		"# size>25kB\nfail-on: [lost,   'HERE'] # size>25kB",
		"\ufeff---\r\n\r\nfail-on:\r\n  - lost\n  - \"HERE\"\r\n",
		"fail-on: lost, HERE,bytes>25kB\nenvironments: {prod: a}\n",
		"fail-on: size>25kB\nenvironments:\n  dev: {fail-on: size>25kB}\n  prod: {fail-on: HERE}\n",
		"environments:\n  dev: &shared {fail-on: [HERE]}\n  prod: {<<: *shared}\n",
		"environments:\n  dev: {fail-on: [&limit HERE]}\n  prod: {fail-on: [lost, *limit]}\n",
		"fail-on: >-\n  lost,\n  HERE\n",
	} {
		for _, encode := range []func(string) string{strings.Clone, utf16} {
			name := filepath.Join(t.TempDir(), settings.FileName)
			if err := os.WriteFile(name, []byte(encode(strings.Replace(template, "HERE", "size>25kB", 1))), 0o666); err != nil {
				t.Fatal(err)
			}
			editor, err := settings.Edit(name)
			if err != nil {
				t.Fatalf("%q: %v", template, err)
			}
			if !editor.ReplaceCondition("prod", "size>25kB", "size>110kB") {
				t.Errorf("%q: the condition was not found", template)
			}
			if err := editor.Save(); err != nil {
				t.Fatal(err)
			}
			got, err := os.ReadFile(name)
			if want := encode(strings.Replace(template, "HERE", "size>110kB", 1)); err != nil || string(got) != want {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		}
	}
}
