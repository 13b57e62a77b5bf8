package applied_test

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/jsonmergepatch"

	"github.com/mesh-audit/mesh-audit/internal/resource/applied"
)

func lastApplied(text string) *metav1.ObjectMeta {
	return &metav1.ObjectMeta{Annotations: map[string]string{corev1.LastAppliedConfigAnnotation: text}}
}

func entry(manager string, operation metav1.ManagedFieldsOperationType, fields string) metav1.ManagedFieldsEntry {
	set := &metav1.FieldsV1{}
	_ = set.UnmarshalJSON([]byte(fields)) // it only stores the text
	return metav1.ManagedFieldsEntry{Manager: manager, Operation: operation, FieldsV1: set}
}

// The expected values come from the three-way patch that kubectl sends for a custom resource.
func TestMergeSpecEqualsClientSideApply(t *testing.T) {
	const live = `{"spec": {"a": 1, "list": [1, 2], "map": {"x": 1, "y": {"z": 1}}}}`
	specs := []string{`{}`, `{"a": 2}`, `{"list": [3]}`, `{"map": {"x": 2}}`, `{"a": 1, "map": {"y": {"z": 3}}}`, `{"map": {"y": {"w": 1}}}`}
	document := func(spec string) []byte { return []byte(`{"spec": ` + spec + `}`) }
	decode := func(text []byte, err error) map[string]any {
		var o struct{ Spec map[string]any }
		if err != nil || json.Unmarshal(text, &o) != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return o.Spec
	}
	for _, previous := range specs {
		for _, next := range specs {
			patch, err := jsonmergepatch.CreateThreeWayJSONMergePatch(document(previous), document(next), []byte(live))
			got, want := decode(document(next), err), decode(jsonpatch.MergePatch([]byte(live), patch))
			fields, _ := applied.Recorded(lastApplied(string(document(previous))))
			fields.MergeSpec(&got, decode([]byte(live), nil))
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s after %s: got %v, want %v", next, previous, got, want)
			}
		}
	}
}

func TestLabelsThatSurviveAnApply(t *testing.T) {
	const a, b = `{"f:metadata": {"f:labels": {".": {}, "f:a": {}}}}`, `{"f:metadata": {"f:labels": {"f:b": {}}}}`
	managed := func(entries ...metav1.ManagedFieldsEntry) *metav1.ObjectMeta {
		return &metav1.ObjectMeta{ManagedFields: entries}
	}
	for name, c := range map[string]struct {
		meta *metav1.ObjectMeta
		want string
	}{
		"never in the manifest":    {lastApplied(`{"metadata": {"name": "n"}}`), "ab"},
		"client-side, map omitted": {lastApplied(`{"metadata": {"labels": {"a": "1"}}}`), ""},
		"server-side":              {managed(entry("kubectl", "Apply", a), entry("kubectl-label", "Update", b)), "b"},
		"shared":                   {managed(entry("kubectl", "Apply", a), entry("operator", "Apply", a)), "ab"},
		"Helm 3":                   {managed(entry("helm", "Update", a), entry("operator", "Apply", b)), "b"},
		"custom field manager":     {managed(entry("ci", "Apply", a), entry("kubectl-label", "Update", b)), "b"},
		"never applied":            {managed(entry("kubectl-create", "Update", a)), "ab"},
	} {
		fields, known := applied.Recorded(c.meta)
		kept := fields.MergeMap(applied.Labels, nil, map[string]string{"a": "1", "b": "2"})
		if got := strings.Join(slices.Sorted(maps.Keys(kept)), ""); !known || got != c.want {
			t.Errorf("%s: kept %q, want %q (known: %t)", name, got, c.want, known)
		}
	}
	if _, known := applied.Recorded(lastApplied("{")); known {
		t.Error("a damaged annotation must not count as a record")
	}
}

func FuzzRecorded(f *testing.F) {
	f.Add(`{"spec": {"ports": [{"port": 80}]}}`, `{"f:spec": {"f:ports": {"k:{\"port\":80}": {".": {}, "f:name": {}}}}}`)
	f.Fuzz(func(t *testing.T, annotation, managed string) {
		meta := lastApplied(annotation)
		meta.ManagedFields = append(meta.ManagedFields, entry("kubectl", "Apply", managed))
		if fields, known := applied.Recorded(meta); !known || !slices.IsSorted(fields) {
			t.Errorf("fields %q, known: %t", fields, known)
		}
	})
}
