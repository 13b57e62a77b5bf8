package plugin_test

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

func linted(t *testing.T, args ...string) *result.Lint {
	t.Helper()
	status, out, errs := run(t, append([]string{"lint", "-o", "json"}, args...)...)
	report := &result.Lint{}
	err := json.Unmarshal([]byte(out), report)
	if err != nil {
		t.Fatalf("status %d, %v: %s", status, err, errs)
	}
	return report
}

// fixMesh is an input of lint.
type fixMesh struct {
	lint.Page      // Bad has all manifests
	needsFix  bool // some finding must have a fix
	owned     bool // lint reads a snapshot, in which another manager owns every field
}

func fixMeshes(t *testing.T) map[string]fixMesh {
	t.Helper()
	meshes := map[string]fixMesh{}
	var simple []*lint.Rule
	showsFix := regexp.MustCompile(`fix: +(Set|Add|Create) this`)
	for _, rule := range lint.Rules {
		page := rule.Page()
		if !showsFix.MatchString(page.Finding) { // TestRulePages checks that the others have none
			continue
		}
		page.Bad = lint.Mesh() + "\n---\n" + page.Bad
		meshes[rule.ID] = fixMesh{Page: page, needsFix: true}
		if len(page.Flags) == 0 {
			simple = append(simple, rule)
		}
	}
	if len(meshes) < 42 {
		t.Errorf("only %d rule examples have a fix", len(meshes))
	}
	random := rand.New(rand.NewPCG(1, 1))
	for range meshtest.Seeds(8, 100) {
		a, b := simple[random.IntN(len(simple))], simple[random.IntN(len(simple))]
		meshes[a.ID+"+"+b.ID] = fixMesh{Page: lint.Page{Bad: meshes[a.ID].Bad + "\n---\n" + b.Page().Bad}}
	}
	cases, _ := filepath.Glob("../testdata/cases/*/*.yaml")
	aimed, _ := filepath.Glob("testdata/lint/fixes/*.yaml")
	for _, file := range slices.Concat(cases, aimed) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name := filepath.Base(filepath.Dir(file)) + "-" + filepath.Base(file)
		meshes[name] = fixMesh{Page: lint.Page{Bad: string(text)}, needsFix: slices.Contains(aimed, file) && name != "fixes-injection.yaml"}
	}
	for _, name := range []string{"MA1002", "MA1008", "MA1015", "MA3003", "fixes-unnamed-port.yaml"} {
		meshes[name+"-owned"] = fixMesh{Page: meshes[name].Page, needsFix: true, owned: true}
	}
	return meshes
}

// manifests returns the last definition of each resource.
func (m fixMesh) manifests(t *testing.T) string {
	t.Helper()
	var documents []string
	positions := map[string]int{}
	for document := range strings.SplitSeq(m.Bad, "\n---\n") {
		object := unstructured.Unstructured{}
		err := yaml.Unmarshal([]byte(document), &object.Object)
		if err != nil {
			t.Fatal(err)
		}
		if object.GetKind() == "" {
			continue
		}
		if m.owned {
			_ = unstructured.SetNestedField(object.Object, `{"spec":{"type":""}}`, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
			text, _ := json.Marshal(object.Object)
			document = string(text)
		}
		name := object.GroupVersionKind().Group + objectName(object.Object)
		if _, known := positions[name]; !known {
			positions[name] = len(documents)
			documents = append(documents, "")
		}
		documents[positions[name]] = document
	}
	return strings.Join(documents, "\n---\n")
}

// TestLintFixesWork writes each fix into the manifests, as a user would.
func TestLintFixesWork(t *testing.T) {
	for name, m := range fixMeshes(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir() + string(filepath.Separator)
			file, input := dir+"mesh.yaml", dir+"mesh.yaml"
			write(t, file, m.manifests(t))
			write(t, dir+"seen.csv", m.Seen)
			write(t, dir+"west.yaml", m.Remote)
			var flags []string
			for _, flag := range m.Flags {
				flags = append(flags, strings.NewReplacer("seen.csv", dir+"seen.csv", "west.yaml", dir+"west.yaml").Replace(flag))
			}
			if m.owned {
				input = dir + "mesh.snap"
				status, _, errs := run(t, "snapshot", "-o", input, "-f", file)
				if status != plugin.ExitOK {
					t.Fatal(errs)
				}
			}
			before, fixes := linted(t, append(flags, "-f", input)...), 0
			for i := range before.Findings {
				if f := &before.Findings[i]; len(f.Fix) > 0 {
					fixes++
					checkLintFix(t, file, flags, before, f)
				}
			}
			if m.needsFix && fixes == 0 {
				t.Errorf("no fix for %+v", before.Findings)
			}
		})
	}
}

func checkLintFix(t *testing.T, file string, flags []string, before *result.Lint, fixed *result.Finding) {
	t.Helper()
	fix := &fixed.Fix[0]
	head := edited(t, file, []caseEdit{patchOf(t, file, fix)})
	after := linted(t, append(slices.Clip(flags), "-f", head)...)
	if len(after.Diagnostics) > len(before.Diagnostics) {
		t.Errorf("%s: %q is invalid: %+v", fixed.Rule, fix.YAML, after.Diagnostics)
	}
	for _, f := range after.Findings {
		isOld := slices.ContainsFunc(before.Findings, func(old result.Finding) bool { return old.SameObject(&f) })
		remains := f.Same(fixed) && f.Message == fixed.Message
		if remains || !isOld && f.Severity == result.SeverityError {
			t.Errorf("%s: after %q, lint reports %s: %s", fixed.Rule, fix.YAML, f.Rule, f.Message)
		}
	}
	args := []string{"diff", file, head, "--fail-on", "lost"}
	for i, flag := range flags {
		if flag == "--traffic" || flag == "--remote" {
			args = append(args, flag, flags[i+1])
		}
	}
	status, out, errs := run(t, args...)
	warns := fix.Cost != nil && fix.Cost.Failing > 0
	if out == "" || warns != (status == plugin.ExitYes) {
		t.Errorf("%s: %q has the cost %+v, but diff exits with %d:\n%s%s", fixed.Rule, fix.YAML, fix.Cost, status, out, errs)
	}
}
