package load

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation"
)

// FuzzPlainLabels checks that the fast path accepts no label that Kubernetes rejects.
func FuzzPlainLabels(f *testing.F) {
	words := []string{"", "a", "A_b.c-1", "-a", "a.", "a b", "é", "app.io/name", "App.io/name", "a_b/c", "a..b/c", "/a", "a/", "a/b/c"}
	words = append(words, strings.Repeat("a", 64), strings.Repeat("a.", 127)+"a/b")
	for _, word := range words {
		f.Add(word, "v")
		f.Add("k", word)
	}
	if !plainLabels(map[string]string{"app.kubernetes.io/name": "Cart_v1.2", "empty": ""}) {
		f.Error("ordinary labels miss the fast path")
	}
	f.Fuzz(func(t *testing.T, key, value string) {
		problems := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(value)...)
		if plainLabels(map[string]string{key: value}) && len(problems) > 0 {
			t.Errorf("accepted %q: %q, but Kubernetes reports %q", key, value, problems)
		}
	})
}
