package input_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

func TestRevisions(t *testing.T) {
	t.Chdir(t.TempDir())
	files{"app/mesh.yaml": shop, "same/tax.yaml": service("tax"), "rest/mesh.yaml": shop, ".gitignore": "out\n"}.commit(t)
	files{"app/pay.yaml": service("pay")}.commit(t)
	files{"app/pay.yaml": service("tax"), "rest/pay.yaml": service("pay"), "added/pay.yaml": service("pay"), "out/mesh.yaml": shop}.write(t)
	checkSides(t, []row{
		{"--base=HEAD -f=app", "cart pay -> cart tax", ""},
		{"--base=HEAD~ --head=git:HEAD -f=app", "cart -> cart pay", ""},
		{"--base=HEAD~...HEAD -f=app", "cart -> cart tax", ""},
		{"--base=HEAD~...HEAD~0 -f=app", "cart -> cart pay", ""},
		{"--base=HEAD -f=same -f=added", "tax -> pay tax", "treated as empty"},
		{"--base=HEAD -f=added", " -> pay", "no requests to check"},
		{"--base=HEAD -f=out", " -> cart", "Git ignores out,"},
		{"--base=HEAD -f=same --on=rest", "cart pay tax -> cart pay tax", ""},
		{"--base=HEAD -f=same --on=rest on-from-base", "cart tax -> cart tax", ""},
		{"--base=HEAD -f=same --remote=west=rest", "cart@west tax -> cart@west pay@west tax", ""},
		{"--base=HEAD~ -f=same --remote=west=app/pay.yaml", "tax -> tax tax@west", "west has no manifests in git:HEAD"},
		{"--base=HEAD -f=same --remote=west=out", "cart@west tax -> cart@west tax", "Git does not track out"},
		{"--base=HEAD -f=app skip-unchanged", "cart pay -> cart tax", ""},
		{"--base=HEAD -f=same skip-unchanged", "", render.ErrUnchanged.Error()},
		{"--base=HEAD~ --head=HEAD -f=same skip-unchanged", "", render.ErrUnchanged.Error()},
		{"--base=HEAD -f=same skip-unchanged --set-env=A=b", "tax -> tax", ""},
		{"--base=HEAD -f=typo", "", "has no manifests"},
		{"--base=HEAD -f=../outside", "", "not in the git repository"},
		{"--base=HEAD -f=-", "", "standard input"},
		{"--base=typo -f=app", "", "--base: "},
	})
}

func TestCheckouts(t *testing.T) {
	t.Chdir(t.TempDir())
	files{"old/a.yaml": shop, "old/b.yaml": service("tax"), "new/a.yaml": service("tax"), "new/b.yaml": shop + service("pay")}.write(t)
	s := sidesOf(t, "--base=old --head=new base-checkout head-checkout -f=new/b.yaml")
	s.BaseInput = &load.Options{Filenames: []string{"old/a.yaml"}}
	base, head := readSides(t, s)
	if servicesOf(base) != "cart" || servicesOf(head) != "cart pay" || head.Snapshot.Services[0].Source.File != "b.yaml" {
		t.Errorf("got %s -> %s, from %s", servicesOf(base), servicesOf(head), head.Snapshot.Services[0].Source)
	}
}

func TestRepairIsComparedWithLastValidVersion(t *testing.T) {
	for name, c := range map[string]struct {
		flag             string
		broken, repaired files
	}{
		"app/pay.yaml": {"-f=app/mesh.yaml -f=app/pay.yaml",
			files{"app/pay.yaml": strings.Replace(service("pay"), "80", "-1", 1)}, files{"app/pay.yaml": service("tax")}},
		"app/kustomization": {"-k=app",
			files{"app/kustomization.yaml": "resources: [{"}, files{"app/kustomization.yaml": "resources: [mesh.yaml, tax.yaml]"}},
		"app/pay": {"-k=app", files{"app/pay.yaml": "kind: [{"}, files{"app/pay.yaml": service("tax")}},
		"app/kustomization.yaml": {"-f=app -R",
			files{"app/kustomization.yaml": "resources: [typo.yaml]"}, files{"app/kustomization.yaml": "resources: [mesh.yaml, tax.yaml]"}},
	} {
		t.Chdir(t.TempDir())
		files{
			"app/mesh.yaml": shop, "app/pay.yaml": service("pay"), "app/tax.yaml": service("tax"),
			"app/kustomization.yaml": "resources: [mesh.yaml, pay.yaml]",
		}.commit(t)
		c.broken.commit(t)
		c.repaired.write(t)
		checkSides(t, []row{{"--base=HEAD " + c.flag, "cart pay -> cart tax", "an error that involves " + name}})
	}
}

func TestPatchedResourcePointsToThePatch(t *testing.T) {
	t.Chdir(t.TempDir())
	const kustomization = "resources: [mesh.yaml]\npatches: [{path: patch.yaml}]"
	files{"app/mesh.yaml": shop, "app/patch.yaml": service("cart"), "app/kustomization.yaml": kustomization}.commit(t)
	files{"app/patch.yaml": meshtest.Object("Service", "shop/cart", "selector: {app: other}")}.write(t)
	_, head := readSides(t, sidesOf(t, "--base=HEAD -k=app"))
	if got := head.Snapshot.Services[0].Source.File; got != "app/patch.yaml" {
		t.Errorf("the Service is located in %s", got)
	}
}

func TestPlaces(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	files{"app/mesh.yaml": shop}.commit(t)
	t.Chdir("app")
	s := sidesOf(t, "--base=mesh.yaml --head=mesh.yaml")
	s.Places = input.NewPlaces(t.Context())
	for name, want := range map[string]string{
		"mesh.yaml": "app/mesh.yaml", "../a.yaml": "a.yaml", filepath.Join(root, "a.yaml"): "a.yaml", "../../a.yaml": "", "-": "", "": "",
	} {
		if got := s.Places.In(&input.Mesh{}, result.Source{File: name}); got.File != want {
			t.Errorf("%q is located at %q, want %q", name, got.File, want)
		}
	}
	_, head := readSides(t, s)
	if got := head.Snapshot.Services[0].Source.File; got != "app/mesh.yaml" {
		t.Errorf("the Service is located in %s", got)
	}
	for name, want := range map[string]result.Source{
		"app/mesh.yaml": {File: "app/mesh.yaml", Line: 3}, "deleted.yaml": {File: "deleted.yaml"}, "../outside.yaml": {},
	} {
		if got := s.Places.Annotated(result.Source{File: name, Line: 3}, true, head); got != want {
			t.Errorf("a resource removed from %s is annotated at %v, want %v", name, got, want)
		}
	}
}
