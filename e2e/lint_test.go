package e2e

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/restmapper"
)

// TestLint checks that lint reports the same resources in a cluster as in its manifests.
func TestLint(t *testing.T) {
	t.Parallel()
	forEachCase(t, func(name, manifests, kubeconfig string) {
		want := lintObjects(t, kubeconfig, "-f", manifests)
		have := lintObjects(t, kubeconfig)
		if !slices.Equal(want, have) {
			t.Errorf("%s: %q in files, %q in the cluster", name, want, have)
		}
	})
}

// forEachCase applies each mesh of testdata/cases to an empty cluster, and calls check with a file of the created resources.
func forEachCase(t testing.TB, check func(name, manifests, kubeconfig string)) {
	c, err := startCluster(t.TempDir(), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	defer c.stop()
	files, err := filepath.Glob(filepath.Join(root, "testdata", "cases", "*", "*.yaml"))
	if err != nil || len(files) < 50 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimPrefix(file, filepath.Join(root, "testdata", "cases")+"/")
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		objects, err := decodeAll(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range objects { // the cases have addresses of other clusters
			if ip, _, _ := unstructured.NestedString(o.Object, "spec", "clusterIP"); o.GetKind() == "Service" && ip != "None" {
				unstructured.RemoveNestedField(o.Object, "spec", "clusterIP")
				unstructured.RemoveNestedField(o.Object, "spec", "clusterIPs")
			}
		}
		if err := c.createObjects(t.Context(), objects); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		// The oldest resource wins a conflict, and the API server replaces the timestamps of the file.
		created, err := json.Marshal(object{"apiVersion": "v1", "kind": "List", "items": objects})
		if err != nil {
			t.Fatal(err)
		}
		check(name, write(t, string(created)), c.kubeconfig)
		c.deleteObjects(t, objects)
	}
}

// lintObjects are the objects that lint tells of, as "Kind namespace/name".
func lintObjects(t testing.TB, kubeconfig string, args ...string) []string {
	t.Helper()
	out := audit(t, kubeconfig, append([]string{"lint", "-o", "json"}, args...)...)
	var l struct {
		Findings []struct {
			Object struct{ Kind, Namespace, Name string }
		}
	}
	if err := json.Unmarshal([]byte(out.stdout), &l); err != nil {
		t.Fatalf("%v\n%s", err, out.stderr)
	}
	var names []string
	for _, f := range l.Findings {
		kind, _, _ := strings.Cut(f.Object.Kind, ".")
		names = append(names, strings.TrimPrefix(kind+" "+f.Object.Namespace+"/"+f.Object.Name, "/"))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// deleteObjects empties the cluster, where nobody else ends what is deleted.
func (c *cluster) deleteObjects(t testing.TB, objects []*unstructured.Unstructured) {
	t.Helper()
	mapper := restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(c.kube.Discovery()))
	now := int64(0)
	for _, o := range slices.Backward(objects) {
		mapping, err := mapper.RESTMapping(o.GroupVersionKind().GroupKind(), o.GroupVersionKind().Version)
		if err != nil || mapping.Scope.Name() != meta.RESTScopeNameNamespace {
			continue
		}
		_ = c.dynamic.Resource(mapping.Resource).Namespace(o.GetNamespace()).Delete(t.Context(), o.GetName(), metav1.DeleteOptions{GracePeriodSeconds: &now})
	}
	for _, o := range objects {
		if o.GetKind() == "Namespace" {
			c.deleteNamespace(t.Context(), o.GetName())
		}
	}
}

func (c *cluster) deleteNamespace(ctx context.Context, name string) {
	namespaces := c.kube.CoreV1().Namespaces()
	_ = namespaces.Delete(ctx, name, metav1.DeleteOptions{})
	if ns, err := namespaces.Get(ctx, name, metav1.GetOptions{}); err == nil {
		ns.Spec.Finalizers = nil
		_, _ = namespaces.Finalize(ctx, ns, metav1.UpdateOptions{})
	}
}
