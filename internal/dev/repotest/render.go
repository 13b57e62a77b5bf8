package repotest

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	kyaml "sigs.k8s.io/yaml"
)

// Objects are the resources of an environment, by "KIND NAMESPACE/NAME".
type Objects map[string]*unstructured.Unstructured

// Render returns what an environment deploys. It fails if a root does not build, or if a resource is defined twice.
func (r *Repository) Render(t testing.TB, environment string) Objects {
	t.Helper()
	objects := Objects{}
	roots := slices.Clone(r.Environments[environment])
	for len(roots) > 0 {
		root := roots[0]
		roots = roots[1:]
		decoder := yaml.NewYAMLOrJSONDecoder(strings.NewReader(r.substitute(r.build(t, root))), 4096)
		for {
			object := &unstructured.Unstructured{}
			err := decoder.Decode(&object.Object)
			if errors.Is(err, io.EOF) {
				break
			}
			must(t, err)
			if object.GetKind() == "Application" && strings.HasPrefix(object.GetName(), "sidecars") { // added by --update
				dir, _, err := unstructured.NestedString(object.Object, "spec", "source", "path")
				must(t, err)
				roots = append(roots, Root{Dir: dir})
			}
			if object.Object == nil || slices.Contains([]string{"Application", "HelmRelease"}, object.GetKind()) { // releases are roots too
				continue
			}
			if object.GetKind() != "Namespace" && (root.Overrides || object.GetNamespace() == "") {
				object.SetNamespace(cmp.Or(root.Namespace, "default"))
			}
			r.track(object, root)
			key := object.GetKind() + " " + object.GetNamespace() + "/" + object.GetName()
			if objects[key] != nil {
				t.Fatalf("environment %s deploys %s twice", environment, key)
			}
			objects[key] = object
		}
	}
	return objects
}

// kustomizeSchema guards Kustomize's global schema.
var kustomizeSchema sync.Mutex

func (r *Repository) build(t testing.TB, root Root) string {
	t.Helper()
	dir := r.Path(root.Dir)
	if root.Release != "" {
		dir = cmp.Or(r.remoteChart, dir)
	}
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	var documents []string
	switch {
	case has("kustomization.yaml"):
		kustomizeSchema.Lock()
		defer kustomizeSchema.Unlock()
		resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
		must(t, err)
		text, err := resources.AsYaml()
		must(t, err)
		return string(text)
	case has("Chart.yaml"):
		chart, err := loader.Load(dir)
		must(t, err)
		release := common.ReleaseOptions{Name: cmp.Or(root.Release, chart.Name()), Namespace: root.Namespace}
		values, err := util.ToRenderValues(chart, root.Values, release, nil)
		must(t, err)
		templates, err := engine.Render(chart, values)
		must(t, err)
		documents = slices.Collect(maps.Values(templates))
	default:
		names, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
		must(t, err)
		for _, name := range names {
			text, err := os.ReadFile(name)
			must(t, err)
			documents = append(documents, string(text))
		}
	}
	return strings.Join(documents, "\n---\n")
}

// YAML returns the objects as one manifest.
func (objects Objects) YAML(t testing.TB) string {
	t.Helper()
	var documents []string
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		text, err := kyaml.Marshal(objects[key].Object)
		must(t, err)
		documents = append(documents, string(text))
	}
	return join(documents...)
}

// HostsOf returns the egress hosts of a Sidecar.
func HostsOf(sidecar *unstructured.Unstructured) (hosts []string) {
	listeners, _, _ := unstructured.NestedSlice(sidecar.Object, "spec", "egress")
	for _, listener := range listeners {
		own, _, _ := unstructured.NestedStringSlice(listener.(map[string]any), "hosts")
		hosts = append(hosts, own...)
	}
	return hosts
}

// Allows reports whether the client's Sidecar imports the host of a call. A workload's Sidecar replaces that of its namespace.
// See https://istio.io/latest/docs/reference/config/networking/sidecar/.
func (objects Objects) Allows(c Call) bool {
	var applied *unstructured.Unstructured
	for _, o := range objects {
		if o.GetKind() != "Sidecar" || o.GetNamespace() != c.From.Name {
			continue
		}
		selector, hasSelector, _ := unstructured.NestedStringMap(o.Object, "spec", "workloadSelector", "labels")
		if selector["app"] == c.Client || !hasSelector && applied == nil {
			applied = o
		}
	}
	return applied == nil || slices.ContainsFunc(HostsOf(applied), func(entry string) bool {
		namespace, host, _ := strings.Cut(entry, "/")
		inNamespace := namespace == "*" || namespace == c.To.Name || namespace == "." && c.From == c.To
		return inNamespace && (host == "*" || host == c.Host())
	})
}
