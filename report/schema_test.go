package report_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/invopop/jsonschema"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/growth"
	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
)

//go:generate go test . -vet=off -run TestSchemaIsCurrent -update

var update = flag.Bool("update", false, "write the generated files instead of comparing them")

// schemas are the published schemas with the types that they are of.
var schemas = map[string]struct {
	of    any
	title string
}{
	"../docs/scope-report.schema.json":      {&result.Audit{}, "ScopeReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/diff-report.schema.json":       {&result.Diff{}, "DiffReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/explain-report.schema.json":    {&result.Explanation{}, "ExplainReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/access-report.schema.json":     {&result.AccessReport{}, "AccessReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/host-report.schema.json":       {&result.HostReport{}, "HostReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/comparison-report.schema.json": {&result.ProxyComparison{}, "ProxyComparison of mesh-audit (" + result.APIVersion + ")"},
	"../docs/test-report.schema.json":       {&result.TestReport{}, "TestReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/lint-report.schema.json":       {&result.Lint{}, "LintReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/verify-report.schema.json":     {&result.Verification{}, "VerifyReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/simulation-report.schema.json": {&result.Simulation{}, "SimulationReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/history-report.schema.json":    {&result.History{}, "HistoryReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/suggest-report.schema.json":    {&suggest.Report{}, "SuggestReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/growth-report.schema.json":     {&growth.Report{}, "GrowthReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/push-report.schema.json":       {&pushes.Report{}, "PushReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/fit-report.schema.json":        {&result.Fit{}, "FitReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/fairness-report.schema.json":   {&result.Fairness{}, "FairnessReport of mesh-audit (" + result.APIVersion + ")"},
	"../docs/capacity-report.schema.json":   {&result.Capacity{}, "CapacityReport of mesh-audit (" + result.APIVersion + ")"},
}

// TestSchemaIsCurrent keeps the schemas in docs/ equal to the types.
func TestSchemaIsCurrent(t *testing.T) {
	for file, s := range schemas {
		want := schema(t, s.of, s.title)
		if *update {
			if err := os.WriteFile(file, want, 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		have, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(have, want) {
			t.Errorf("%s is not current: run 'make generate'", filepath.Base(file))
		}
	}
}

func schema(t *testing.T, of any, title string) []byte {
	t.Helper()
	r := &jsonschema.Reflector{
		ExpandedStruct:            true,
		Mapper:                    hexadecimal,
		AllowAdditionalProperties: true,
		Namer: func(typ reflect.Type) string {
			name := typ.Name()
			if open := strings.IndexByte(name, '['); open >= 0 {
				argument := name[open+1 : len(name)-1]
				if i := strings.LastIndexAny(argument, "./"); i >= 0 {
					argument = argument[i+1:]
				}
				list := ""
				if strings.HasPrefix(name[open+1:], "[]") {
					list = "List"
				}
				name = name[:open] + strings.ToUpper(strings.Trim(argument, "[]*")[:1]) + strings.Trim(argument, "[]*")[1:] + list
			}
			return name
		},
	}
	t.Chdir("..")
	for _, dir := range []string{"./audit/result", "./internal/advise/suggest", "./internal/advise/growth", "./internal/advise/pushes"} {
		if err := r.AddGoComments("github.com/mesh-audit/mesh-audit", dir); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir("report")
	s := r.Reflect(of)
	s.Title = title
	s.ID = ""
	out, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	// The root type has no entry in $defs, so a nested report refers to the whole schema.
	out = bytes.ReplaceAll(out, []byte(`"#/$defs/`+reflect.TypeOf(of).Elem().Name()+`"`), []byte(`"#"`))
	return append(out, '\n')
}

// hexadecimal gives the form of a Digest, which is a number only in Go.
func hexadecimal(typ reflect.Type) *jsonschema.Schema {
	if typ != reflect.TypeFor[result.Digest]() {
		return nil
	}
	return &jsonschema.Schema{Type: "string", Pattern: "^[0-9a-f]{16}$"}
}
