package delivery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func serviceManifest(name, labels string) string {
	return "apiVersion: v1\nkind: Service\nmetadata:\n  name: " + name + "\n  namespace: shop\n  labels:\n    app: cart # kept\n" + labels
}

func TestEditsAndDeletions(t *testing.T) {
	const oldLabel = "    old: a\n"
	const commentedOut = "# apiVersion: v1\n# kind: Service\n# metadata: {name: old}\n"
	const missing = "(missing)"
	cart := source.ID{Kind: "Service", Namespace: "shop", Name: "cart"}
	relabel := delivery.Change{Object: cart, Edit: func(object map[string]any) {
		unstructured.RemoveNestedField(object, "metadata", "labels", "old")
		_ = unstructured.SetNestedField(object, "b", "metadata", "labels", "new") // the labels are a map
	}}
	outdated := relabel
	outdated.IsAsVerified = func(map[string]any) bool { return false }
	deletion := delivery.Change{Object: cart, Delete: true}
	sharedBase := map[string]string{
		"base/cart.yaml": serviceManifest("cart", oldLabel), "base/kustomization.yaml": "resources: [cart.yaml]\n",
		"dev/kustomization.yaml": "resources: [../base]\n", "prod/kustomization.yaml": "resources: [../base]\n",
	}
	for name, c := range map[string]struct {
		files   map[string]string
		change  delivery.Change
		changed map[string]string // a part of each file's new text
		refusal string
	}{
		"own manifest": {
			files: map[string]string{"dev/cart.yaml": serviceManifest("cart", oldLabel)}, change: relabel,
			changed: map[string]string{"dev/cart.yaml": serviceManifest("cart", "    new: b\n")},
		},
		"current": {files: map[string]string{"dev/cart.yaml": serviceManifest("cart", "    new: b\n")}, change: relabel},
		"not as verified": {
			files: map[string]string{"dev/cart.yaml": serviceManifest("cart", oldLabel)}, change: outdated, refusal: "differs from the mesh",
		},
		"label of a shared base": {
			files: sharedBase, change: relabel, changed: map[string]string{"dev/kustomization.yaml": "path: /metadata/labels/old"},
		},
		"deletion from a shared base": {
			files: sharedBase, change: deletion, changed: map[string]string{"dev/kustomization.yaml": "$patch: delete"},
		},
		"emptied file": {
			files: map[string]string{
				"dev/cart.yaml": serviceManifest("cart", ""), "dev/web.yaml": serviceManifest("web", ""),
				"dev/kustomization.yaml": "resources:\n- cart.yaml\n- web.yaml\n",
			},
			change: deletion, changed: map[string]string{"dev/cart.yaml": missing, "dev/kustomization.yaml": "resources:\n- web.yaml\n"},
		},
		"commented-out document": {
			files: map[string]string{
				"dev/cart.yaml": serviceManifest("cart", "---\n"+commentedOut), "dev/web.yaml": serviceManifest("web", ""),
				"dev/kustomization.yaml": "resources:\n- cart.yaml\n- web.yaml\n",
			},
			change: deletion, changed: map[string]string{"dev/cart.yaml": commentedOut},
		},
		"commented-out document and marker": {
			files: map[string]string{
				"dev/cart.yaml": commentedOut + "# ---\n" + serviceManifest("cart", ""), "dev/web.yaml": serviceManifest("web", ""),
			},
			change: deletion, changed: map[string]string{"dev/cart.yaml": commentedOut},
		},
		"unknown object": {files: map[string]string{"dev/web.yaml": serviceManifest("web", "")}, change: deletion, refusal: "Nothing in"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeTree(t, c.files)
			t.Chdir(dir)
			u := writeChange(t, "dev", c.change)
			if (len(u.Refusals) > 0) != (c.refusal != "") || c.refusal != "" && !strings.Contains(u.Refusals[0].Reason, c.refusal) {
				t.Errorf("want the refusal %q, got %v", c.refusal, u.Refusals)
			}
			for name, before := range c.files {
				text, err := os.ReadFile(filepath.Join(dir, name))
				if os.IsNotExist(err) {
					text = []byte(missing)
				}
				want, isChanged := c.changed[name]
				if !strings.Contains(string(text), want) || isChanged == (string(text) == before) {
					t.Errorf("%s:\n%s", name, text)
				}
			}
		})
	}
}

func writeChange(t *testing.T, dir string, change delivery.Change) *delivery.Update {
	t.Helper()
	target, err := delivery.NewTarget(dir)
	if err != nil {
		t.Fatal(err)
	}
	repository, err := target.Open(t.Context(), delivery.Options{Mesh: snapshot.NewBuilder().Build()})
	if err != nil {
		t.Fatal(err)
	}
	defer repository.Close()
	u, err := repository.Prepare(t.Context(), delivery.Batch{Changes: []delivery.Change{change}, Whole: true, Suffix: "ambient"})
	if err == nil {
		err = u.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	return u
}
