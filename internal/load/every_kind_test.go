package load

import (
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// TestSnapshotOfEveryKind in package plugin depends on these files.
func TestEveryKindHasAnExample(t *testing.T) {
	found := map[groupKind]bool{}
	for _, name := range []string{"every-kind.yaml", "every-kind-installers.yaml"} {
		text, err := os.ReadFile("../../testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			var object metav1.TypeMeta
			if err := yaml.Unmarshal([]byte(document), &object); err != nil {
				t.Fatal(err)
			}
			found[object.GroupVersionKind().GroupKind()] = true
		}
	}
	for name, k := range kinds {
		if isServed := len(k.versions) > 0 || k.unmodelled; isServed && !found[name] {
			t.Errorf("add a %s to testdata/every-kind.yaml", name)
		}
	}
}
