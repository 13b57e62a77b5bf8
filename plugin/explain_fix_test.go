package plugin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// TestFixesFlip asks for up to 200 calls between random proxies and hosts of random meshes:
// each FIX that is printed, written into the file as a user would, lets the call through.
func TestFixesFlip(t *testing.T) {
	recorded, err := filepath.Glob("../testdata/oracle/1.31/*.yaml.gz")
	if err != nil || len(recorded) < 25 {
		t.Fatalf("%d meshes, %v", len(recorded), err)
	}
	var fixes atomic.Int64
	t.Run("meshes", func(t *testing.T) {
		for i, mesh := range recorded[:meshtest.Seeds(12, 25)] {
			t.Run(strings.TrimSuffix(filepath.Base(mesh), ".yaml.gz"), func(t *testing.T) {
				t.Parallel()
				file := filepath.Join(t.TempDir(), "mesh.yaml")
				if err := os.WriteFile(file, unzip(t, mesh), 0o600); err != nil {
					t.Fatal(err)
				}
				random := rand.New(rand.NewPCG(18, uint64(i)))
				a := scopeJSON(t, file)
				targets := servicePorts(a)
				for range meshtest.Seeds(2, 8) {
					p, target := a.Proxies[random.IntN(len(a.Proxies))], targets[random.IntN(len(targets))]
					from, to := p.Namespace+"/"+p.Name, "http://"+strings.Replace(target, "*", "any", 1)+"/"
					fixes.Add(int64(checkFixes(t, file, from, to)))
				}
			})
		}
	})
	if fixes.Load() == 0 {
		t.Error("no fix was printed")
	}
}

// servicePorts returns HOST:PORT for each outbound cluster in the mesh.
func servicePorts(a *result.Audit) (targets []string) {
	for _, scope := range a.Scopes {
		for _, cluster := range scope.Resources.CDS {
			if parts := strings.Split(cluster.Name, "|"); len(parts) == 4 && parts[0] == "outbound" {
				targets = append(targets, parts[3]+":"+parts[1])
			}
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// checkFixes writes each fix for a call into a copy of the file, and makes the call again.
func checkFixes(t *testing.T, file, from, to string) (fixes int) {
	t.Helper()
	e := explained(t, from, to, file)
	for _, fix := range e.Fix {
		if fix.Then != "" {
			continue
		}
		fixes++
		again := explained(t, from, to, edited(t, file, []caseEdit{patchOf(t, file, &fix)}))
		if !again.Outcome.Works || again.Outcome.Text == e.Outcome.Text {
			t.Errorf("%s to %s ends as before (%s) with %s %s of %s %s/%s", from, to, again.Outcome.Text, fix.YAML, fix.Text, fix.Object.Kind, fix.Object.Namespace, fix.Object.Name)
		}
	}
	return fixes
}

// patchOf is the JSON patch that writes a fix into its object.
func patchOf(t *testing.T, file string, fix *result.Fix) caseEdit {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if fix.Field == "" {
		object, err := yaml.YAMLToJSON([]byte(fix.YAML))
		if err != nil {
			t.Fatal(err)
		}
		return caseEdit{Create: object}
	}
	path := strings.NewReplacer(".", "/", "[", "/", "]", "").Replace("/" + fix.Field)
	out := caseEdit{Object: kindOf(fix.Object) + " " + fix.Object.Namespace + "/" + fix.Object.Name}
	var value any
	if err := yaml.Unmarshal([]byte(fix.YAML), &value); err != nil {
		t.Fatal(err)
	}
	var steps []string
	add := func(at string, value any) {
		encoded, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		steps = append(steps, fmt.Sprintf(`{"op": "add", "path": %q, "value": %s}`, at, encoded))
	}
	if !hasPath(t, text, &out, path) {
		add(path, value)
	} else if items, isList := value.([]any); isList {
		for _, item := range items {
			add(path+"/-", item)
		}
	} else {
		for key, field := range value.(map[string]any) {
			add(path+"/"+strings.ReplaceAll(key, "/", "~1"), field)
		}
	}
	if out.JSON, err = jsonpatch.DecodePatch([]byte("[" + strings.Join(steps, ",") + "]")); err != nil {
		t.Fatal(err)
	}
	return out
}

// kindOf is a kind as objects have it, without the group.
func kindOf(ref result.Ref) string {
	kind, _, _ := strings.Cut(ref.Kind, ".")
	return kind
}

// hasPath tells whether an object of the file has something at a path.
func hasPath(t *testing.T, text []byte, of *caseEdit, path string) bool {
	t.Helper()
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		var object map[string]any
		if yaml.Unmarshal(document, &object) != nil || of.Object != objectName(object) {
			continue
		}
		var at any = object
		for step := range strings.SplitSeq(path[1:], "/") {
			switch in := at.(type) {
			case map[string]any:
				at = in[step]
			case []any:
				i := slices.Index(strings.Split("0 1 2 3 4 5 6 7 8 9", " "), step)
				if i < 0 || i >= len(in) {
					return false
				}
				at = in[i]
			}
		}
		return at != nil
	}
	return false
}

func objectName(object map[string]any) string {
	metadata, _ := object["metadata"].(map[string]any)
	namespace, _ := metadata["namespace"].(string)
	return fmt.Sprintf("%v %s/%v", object["kind"], namespace, metadata["name"])
}
