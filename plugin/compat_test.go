package plugin_test

import (
	"cmp"
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/invopop/jsonschema"

	"github.com/mesh-audit/mesh-audit/plugin"
)

const compatDir = "../testdata/compat/"

func TestCompatFlags(t *testing.T) {
	for _, command := range releasedLines(t, "commands.txt") {
		if status, _, stderr := run(t, append(strings.Fields(command), "--help")...); status != plugin.ExitOK {
			t.Errorf("%s: exit status %d\n%s", command, status, stderr)
		}
	}
}

// The published schemas stand in for the Go types; TestSchemaIsCurrent keeps them equal.
func TestCompatSchemaFields(t *testing.T) {
	fields := map[string]bool{}
	add := func(name string, s *jsonschema.Schema) {
		for field := s.Properties.Oldest(); field != nil; field = field.Next() {
			fields[name+"."+field.Key+" "+schemaType(field.Value)] = true
		}
	}
	for file, text := range readGlob(t, "../docs/*.schema.json") {
		if filepath.Base(file) == "settings.schema.json" { // describes an input, not a report
			continue
		}
		var schema jsonschema.Schema
		if err := json.Unmarshal(text, &schema); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		add(strings.TrimSuffix(filepath.Base(file), ".schema.json"), &schema)
		for name, definition := range schema.Definitions {
			add(name, definition)
		}
	}
	for _, field := range releasedLines(t, "schema-fields.txt") {
		if !fields[field] {
			t.Errorf("a released JSON field was removed or changed its type: %s", field)
		}
	}
}

func schemaType(s *jsonschema.Schema) string {
	switch {
	case s.Ref != "":
		return path.Base(s.Ref)
	case s.Items != nil:
		return "[]" + schemaType(s.Items)
	}
	return cmp.Or(s.Type, "any")
}

// A field can remain in the schema while the code that sets it is deleted.
func TestCompatPrintedFields(t *testing.T) {
	const head = compatDir + "head.yaml"
	printed := map[string]bool{}
	for _, args := range [][]string{
		{"scope", "-f", head, "--resources", "--details"},
		{"diff", "--base", compatDir + "base.yaml", "--head", head},
		{"lint", "-f", head},
		{"explain", "shop/web", "http://cart/", "-f", head},
		{"test", compatDir + "calls.yaml", "-f", head},
		{"capacity", "-f", head},
	} {
		_, stdout, stderr := run(t, append(args, "-o", "json")...)
		var document any
		if err := json.Unmarshal([]byte(stdout), &document); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, stderr)
		}
		collectFieldPaths(printed, args[0], document)
	}
	for _, field := range releasedLines(t, "printed-fields.txt") {
		if !printed[field] {
			t.Errorf("a released JSON field is no longer printed: %s", field)
		}
	}
}

func collectFieldPaths(paths map[string]bool, prefix string, value any) {
	paths[prefix] = true
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			collectFieldPaths(paths, prefix+"."+key, field)
		}
	case []any:
		for _, item := range value {
			collectFieldPaths(paths, prefix, item)
		}
	}
}

func releasedLines(t *testing.T, file string) []string {
	t.Helper()
	return strings.Split(strings.TrimSpace(readText(t, compatDir+file)), "\n")
}

func readGlob(t *testing.T, pattern string) map[string][]byte {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no files match %s: %v", pattern, err)
	}
	contents := map[string][]byte{}
	for _, file := range files {
		if contents[file], err = os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	return contents
}
