package yamltext_test

import (
	"reflect"
	"testing"
	"unicode/utf8"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
)

// FuzzSprintf checks that kubectl's YAML library reads every value back as the same string.
func FuzzSprintf(f *testing.F) {
	for _, seed := range []string{"shop", "2024", "1e3", "no", "null", "", "*.example.com", "a, b", "a: b", "a:", "a\nb", "https://a:1/b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		if !utf8.ValidString(value) {
			return
		}
		text := yamltext.Sprintf("block: %s\nflow: {list: %s}", value, []string{value, value})
		want := map[string]any{"block": value, "flow": map[string]any{"list": []any{value, value}}}
		var got map[string]any
		if err := yaml.Unmarshal([]byte(text), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nreads as %#v, %v", text, got, err)
		}
	})
}
