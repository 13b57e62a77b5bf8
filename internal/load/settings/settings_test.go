package settings_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

const sample = "---\non: mesh.snap\nistio-version: 1.30\ninject: &teams [shop, pay]\nexclude: *teams\n---\n"

func TestParse(t *testing.T) {
	file, err := settings.Parse(filepath.Join("..", settings.FileName), []byte(sample))
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string][]string{
		"on": {filepath.Join("..", "mesh.snap")}, "istio-version": {"1.30"}, "exclude": {"shop", "pay"}, "fail-on": nil,
	} {
		if got := file.Values(key); !slices.Equal(got, want) {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}

// The precedence is that of https://yaml.org/type/merge.html.
func TestMergeKeys(t *testing.T) {
	file, err := settings.Parse("f", []byte("environments: {a: &a {inject: a, exclude: a}, b: &b {<<: *a, inject: b, revision: b}, "+
		"c: {exclude: c, <<: [*a, *b]}}"))
	c, _ := file.Select("c")
	if got := slices.Concat(c.Values("inject"), c.Values("revision"), c.Values("exclude")); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, invalid := range []string{"<<: text", "environments: &a {<<: *a}"} {
		if _, err := settings.Parse("f", []byte(invalid)); err == nil {
			t.Errorf("%q is accepted", invalid)
		}
	}
}

// FuzzParse checks that no file yields an empty value, which a flag would treat as unset.
func FuzzParse(f *testing.F) {
	f.Add([]byte(sample))
	f.Add([]byte("inject: &a [*a]"))
	f.Add([]byte("environments: {a: &a {inject: a}, b: {<<: [*a]}}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		file, err := settings.Parse("f", text)
		for _, key := range settings.Keys {
			if err == nil && slices.Contains(file.Values(key), "") {
				t.Errorf("%s has an empty value", key)
			}
		}
	})
}
