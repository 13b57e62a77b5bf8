package load

import (
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"
	corev1 "k8s.io/api/core/v1"
)

func TestDocumentCacheChangesNoResult(t *testing.T) {
	const (
		service = "---\n# comment\napiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {ports: [{port: 80}]}\n"
		rule    = "---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: web}\nspec: {host: web}\n"
		typo    = "---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: db}\nspec: {host: db, subset: []}\n"
		config  = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: istio}\ndata:\n  mesh: |\n    trustDomain: example.org\n"
	)
	tree := fstest.MapFS{
		"base.yaml": {Data: []byte(service + rule + typo + config)},
		"head.yaml": {Data: []byte(config + typo + rule + service + rule)},
	}
	read := func(file, namespace string, cache *DocumentCache) *Result {
		r, err := Files(t.Context(), Options{Filenames: []string{file}, Tree: tree, Namespace: namespace, Cache: cache})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	for namespace, wantUnused := range map[string]int{"shop": 0, "other": 4} {
		cache := &DocumentCache{}
		read("base.yaml", "shop", cache).Objects[0].Obj.(*corev1.Service).Name = "changed-by-the-first-reader"
		cache.Seal()
		got, want := read("head.yaml", namespace, cache), read("head.yaml", namespace, nil)
		if diff := cmp.Diff(want.Objects, got.Objects, protocmp.Transform()) + cmp.Diff(want.Diagnostics, got.Diagnostics); diff != "" {
			t.Errorf("namespace %s (-without the cache, +with it):\n%s", namespace, diff)
		}
		unused := 0
		for _, entry := range cache.documents.Range {
			unused += len(entry.(cachedDocument).objects)
		}
		if unused != wantUnused {
			t.Errorf("namespace %s: %d cached objects are unused, want %d", namespace, unused, wantUnused)
		}
	}
}
